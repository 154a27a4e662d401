import type { Argument } from '../../../src/api/client.ts';
import { UnavailableError, UnknownOutcomeError } from '../../../src/client/errors.ts';
import type { RespValue } from '../../../src/protocol/resp/reply-reader.ts';

const NULL: RespValue = { kind: 'null' };
const OK: RespValue = { kind: 'simple', text: 'OK' };
const bulk = (text: string): RespValue => ({ kind: 'bulk', bytes: Buffer.from(text) });

/** One key of a cluster, with the commands that `dkvs lock` sends. */
export class FakeCluster {
  value: string | null = null;
  expiresAtMs = 0;
  revision = 100;
  /** Every command fails before it is applied. */
  isDown = false;
  /** The next commands are applied, but their replies are lost. */
  repliesToLose = 0;
  readonly commands: string[] = [];

  async command([name, , ...args]: readonly Argument[]): Promise<RespValue> {
    await new Promise((resolve) => setImmediate(resolve));
    this.commands.push([name, ...args].join(' '));
    if (this.isDown) throw new UnavailableError('No leader.');
    const reply = this.apply(String(name), args.map(String));
    if (this.repliesToLose === 0) return reply;
    this.repliesToLose--;
    throw new UnknownOutcomeError('the reply was lost');
  }

  private apply(name: string, args: readonly string[]): RespValue {
    if (performance.now() >= this.expiresAtMs) this.value = null;
    const before = this.value === null ? NULL : bulk(this.value);
    const expected = args[args.indexOf('IFEQ') + 1];
    const holds = args.includes('NX') ? this.value === null : this.value === expected;
    if (name === 'GETREV') {
      const revision: RespValue = { kind: 'integer', value: this.revision };
      return this.value === null ? NULL : { kind: 'array', items: [before, revision] };
    }
    if (name === 'DELEX') {
      if (holds) this.value = null;
      return { kind: 'integer', value: holds ? 1 : 0 };
    }
    if (!holds) return args.includes('GET') ? before : NULL;
    this.revision++;
    this.value = args[0]!;
    this.expiresAtMs = performance.now() + Number(args[args.indexOf('PX') + 1]);
    return args.includes('GET') ? before : OK;
  }
}
