import assert from 'node:assert/strict';
import { byteString } from '../../src/base/bytes/bytes.ts';
import { defaultLimits, type Limits } from '../../src/base/limits.ts';
import { unpack } from '../../src/base/replies/packed-reply.ts';
import type { Reply } from '../../src/base/replies/reply.ts';
import { StateMachine } from '../../src/kv/state-machine.ts';
import { resolveCommand } from '../../src/protocol/commands/command-table.ts';
import { bytes, entryAt } from './commands.ts';
import { limitsAt } from './earlier/limits.ts';

/** A state machine that runs commands written as text, with single spaces between words. */
export class TestMachine {
  readonly machine: StateMachine;
  /** The leader's time. */
  clockMs = 0;
  database = 0;
  /** The user whose commands are run. It decides which keys are visible; nothing is refused. */
  user: string | null = null;
  private readonly limits: Limits;

  constructor(limits: Partial<Limits> = {}, machine = new StateMachine()) {
    this.machine = machine;
    this.limits = {
      ...limitsAt(defaultLimits, machine.featureLevel),
      allowFlushall: true,
      ...limits,
    };
  }

  /** @param line `""` stands for an empty argument. */
  run(line: string): Reply {
    return this.runWords(line.split(' ').map((word) => (word === '""' ? '' : word)));
  }

  runWords(words: readonly string[]): Reply {
    const args = words.map(bytes);
    const spec = resolveCommand(args);
    if ('kind' in spec) return spec;
    assert.ok(spec.where === 'replicated', words[0]);
    const command = spec.parse(args, this.limits, this.database);
    if (command.kind === 'error') return command;
    const { machine, user: name } = this;
    const user = name === null ? null : { name, version: machine.users.find(name)!.version };
    return machine.apply(
      entryAt(machine.lastApplied + 1, command, this.clockMs, this.database, user),
    );
  }

  /** What has happened to keys after this revision: "set k", "del k" and so on. */
  changesSince(revision: number): readonly string[] {
    const found = this.machine.changesFrom(bytes(''), revision + 1, 1e9, 1e9, 1e9, this.database);
    assert.ok('changes' in found);
    return found.changes.map(({ kind, key }) => `${kind} ${key}`);
  }

  /** The reply as a plain value: text, number, null or a list of them. */
  plain(line: string): unknown {
    return plain(this.run(line));
  }
}

export function plain(reply: Reply): unknown {
  switch (reply.kind) {
    case 'simple':
    case 'error':
      return reply.text;
    case 'integer':
      return reply.value;
    case 'bulk':
      return reply.bytes;
    case 'blob':
      return byteString(reply.bytes);
    case 'null':
    case 'null-array':
      return null;
    case 'double':
      return reply.value;
    case 'array':
    case 'set':
      return reply.items.map(plain);
    case 'map':
    case 'pairs':
      return reply.entries.flat().map(plain);
    case 'packed':
      return plain(unpack(reply));
    case 'by-key':
      return reply.entries.map((entry) => entry.map(plain));
    default:
      throw new Error(`no reply of a command of data: ${JSON.stringify(reply)}`);
  }
}
