import { type CommandSpec, resolveByName } from '../../protocol/commands/command-table.ts';
import { type Request, RespParser } from '../../protocol/resp/request-parser.ts';
import { type Command, commandOf, isPublish, NO_ARGS } from './command.ts';

/** Whether the command is a `read` or a `write` whose arguments the gateway never needs. */
const isPassedOn = (spec: CommandSpec): boolean =>
  spec.where !== 'connection' && spec.waiting === null && !isPublish(spec.name);

/** Parses a client's commands. It lists the arguments only of those that need them, because that would take
 *  about a tenth of the gateway's time in a pipeline. */
export class CommandParser extends RespParser {
  /** The command of the last array, if only its name was listed. */
  private passedOn: CommandSpec | null = null;

  protected override listArguments(): readonly Uint8Array[] {
    const name = this.argumentAt(0);
    const spec = resolveByName(name, this.argumentsRead);
    this.passedOn = spec !== null && isPassedOn(spec) ? spec : null;
    return this.passedOn === null ? super.listArguments() : [name];
  }

  /** @param request what `next` has just returned */
  commandOf({ args, inline }: Request): Command {
    if (inline) return commandOf(args, null);
    const { lastArray: bytes, passedOn } = this;
    if (passedOn === null) return commandOf(args, bytes);
    const kind = passedOn.isRead ? 'read' : 'write';
    return { kind, name: passedOn.name, bytes, args: NO_ARGS, isTyped: false, verdict: null };
  }
}
