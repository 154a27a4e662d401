import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before } from 'node:test';
import { connect, type Database, type DatabaseOptions } from '../../../src/api/index.ts';
import { openServer, type RunningServer } from '../../../src/server/open-server.ts';
import { freePorts } from '../../cli/ports.ts';
import { members } from '../../replica/peer-world.ts';

const PATIENCE_MS = 60_000;
const library = new URL('../../../src/api/index.js', import.meta.url).href;

/** A cluster of one real node in this process, for all tests of a file. */
export class OneNode {
  address = '';
  private server: RunningServer | null = null;
  private readonly databases: Database[] = [];

  constructor() {
    const directory = mkdtempSync(join(tmpdir(), 'dkvs-database-'));
    before(async () => {
      const port = await freePorts(1);
      const [member] = members(1);
      this.address = `127.0.0.1:${port}`;
      this.server = await openServer({
        name: member!.name,
        members: [{ ...member!, host: '127.0.0.1', port, peerPort: port + 10_000 }],
        dataDirectory: directory,
        listenClients: null,
        listenPeers: null,
        peerSecret: null,
        log: () => {},
      });
      await this.connect({ timeout: '30s' }).ready();
    });
    after(async () => {
      for (const database of this.databases) database.close();
      await this.server?.stop();
      rmSync(directory, { recursive: true });
    });
  }

  /** A new client, which is closed after the tests. */
  connect(options: DatabaseOptions = {}): Database {
    const database = connect(this.address, { timeout: '30s', ...options });
    this.databases.push(database);
    return database;
  }

  /** Starts a program that is connected as `db`. It never closes the client, nor ends itself. */
  program(body: string, beforeImport = ''): { text: string; exited: Promise<unknown[]> } {
    const source = `
      ${beforeImport}
      const { connect } = await import(${JSON.stringify(library)});
      const db = connect(${JSON.stringify(this.address)}, { timeout: '30s' });
      ${body}`;
    const child = spawn(process.execPath, ['--input-type=module', '--eval', source], {
      stdio: ['ignore', 'pipe', 'inherit'],
      // One that doesn't end by itself fails its test.
      timeout: PATIENCE_MS,
    });
    const run = { text: '', exited: once(child, 'close') };
    child.stdout.setEncoding('utf8').on('data', (text) => {
      run.text += text;
    });
    return run;
  }
}
