import type { CommandSpec } from '../../protocol/commands/command-table.ts';
import type { ClientAge } from '../../protocol/gateway.ts';
import { Copy } from '../../protocol/gateway-reports.ts';
import { SentCommands } from '../timing/sent-commands.ts';

/** The commands that a gateway sends or repeats on a new link. */
const SETS_LINK_UP: ReadonlySet<string> = new Set(['gateway', 'auth', 'hello']);

/** What a client has done so far, as CLIENT LIST shows it. Only its methods change it. */
export class ClientActivity {
  /** When the client connected, to this node or to its gateway. */
  connectedMs: number;
  /** When bytes last arrived. */
  activeMs: number;
  inputBytes = 0;
  /** The last command that has passed the checks; it may not have run yet. */
  lastCommand: CommandSpec | null = null;
  /** The number of commands that have run or were queued, without a gateway's repetitions. */
  commands = 0;
  readonly sent = new SentCommands();
  /** Whether the client has sent CLUSTER or READONLY, as only cluster clients do. */
  hasAskedCluster = false;
  /** When a gateway's client last sent something on an earlier link; null once it has used this one. */
  private earlierActiveMs: number | null = null;

  constructor(nowMs: number) {
    this.connectedMs = nowMs;
    this.activeMs = nowMs;
  }

  /** When the client last sent something. The setup of a link isn't from the client. */
  get idleSinceMs(): number {
    return this.earlierActiveMs ?? this.activeMs;
  }

  /** Called when a gateway attaches this link to one of its clients. */
  continueFrom({ ageMs, idleMs }: ClientAge): void {
    this.connectedMs = Math.min(this.connectedMs, this.activeMs - ageMs);
    this.earlierActiveMs = this.activeMs - idleMs;
  }

  received(bytes: number, nowMs: number): void {
    this.inputBytes += bytes;
    this.activeMs = nowMs;
  }

  accepted(spec: CommandSpec): void {
    // What a gateway asks for itself doesn't hide its client's last command.
    if (spec.name === 'gateway' && this.lastCommand !== null) return;
    this.lastCommand = spec;
    if (this.earlierActiveMs !== null && !SETS_LINK_UP.has(spec.name)) this.earlierActiveMs = null;
    if (spec.where !== 'connection') return;
    this.hasAskedCluster ||= spec.name === 'readonly' || spec.name.startsWith('cluster|');
  }

  countCommand(): void {
    if (!this.sent.isRepeat) this.commands++;
  }

  /** Takes back the count of the latest command, which only continues an earlier one. */
  continued(): void {
    this.uncountCommand();
    this.sent.arrived({ name: this.lastCommand!.name, inner: [], copy: Copy.Ran, hasRun: true });
  }

  /** Takes back the count of a command that will be dispatched again. */
  uncountCommand(): void {
    if (!this.sent.isRepeat) this.commands--;
  }
}
