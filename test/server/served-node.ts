import assert from 'node:assert/strict';
import { serveCommand } from '../../src/cli/commands/serve.ts';
import { tableOf } from '../../src/cli/commands.ts';
import { main } from '../../src/cli/main.ts';
import type { StartServer } from '../../src/server/serve-contract.ts';
import { startServer } from '../../src/server/start-server.ts';
import { FakeIo } from '../cli/fake-io.ts';
import { untilWhile } from '../until.ts';

/** `dkvs serve` in the process of the test, with real files and sockets. */
export class ServedNode {
  readonly io = new FakeIo();
  readonly exitCode: Promise<number>;

  constructor(flags: readonly string[], start: StartServer = startServer) {
    this.exitCode = main(['serve', ...flags], this.io, tableOf([serveCommand(start)]));
  }

  /** Like `until`, but fails as soon as the node has ended. */
  until<T>(ask: () => Promise<T | null | false> | T | null | false, what: string): Promise<T> {
    return untilWhile(
      this.exitCode,
      ask,
      () => `${what}; the node logged:\n${this.io.stderr.text}`,
    );
  }

  async ready(): Promise<void> {
    await this.until(() => this.io.stdout.text.includes('ready '), 'the line "ready"');
  }

  async stop(): Promise<void> {
    this.io.signal('SIGTERM');
    assert.equal(await this.exitCode, 0, this.io.stderr.text);
  }
}
