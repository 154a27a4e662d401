import assert from 'node:assert/strict';
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { request } from 'node:http';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { after, before, describe, it } from 'node:test';
import { freePorts } from '../../cli/ports.ts';
import { ROOT } from '../../structure/sources.ts';
import { until } from '../../until.ts';
import { Program } from '../program.ts';

const COMPILER = join(ROOT, 'node_modules', 'typescript', 'bin', 'tsc');
const NAMES = ['n1', 'n2', 'n3'];
const ITEMS = ['tea', 'coffee', 'milk'];
const STOCK = 1_000_000;
const CUSTOMERS = 6;
/** Before each restart, and after the last one. */
const ORDERS_PER_STEP = 60;

const cwd = mkdtempSync(join(tmpdir(), 'dkvs-shop-'));
after(() => rmSync(cwd, { recursive: true }));

const node = (args: readonly string[], env = {}) =>
  new Program([process.execPath, ...args], { cwd, env: { PATH: process.env['PATH'], ...env } });

/** Three instances behind a load balancer. */
class Deployment {
  private readonly programs = new Map<string, Program>();
  private readonly routed = new Set<string>();
  private readonly firstPort: number;
  private requests = 0;

  constructor(firstPort: number) {
    this.firstPort = firstPort;
  }

  async start(name: string): Promise<void> {
    const members = NAMES.map((one, i) => [one, `127.0.0.1:${this.firstPort + i}`]);
    const CLUSTER = JSON.stringify(Object.fromEntries(members));
    const env = { CLUSTER, CONFIG: 'dkvs.json', NAME: name, PORT: `${this.portOf(name)}` };
    const program = node(['build/main.js'], env);
    this.programs.set(name, program);
    await until(
      () => program.stdout.includes('listens') || program.code !== null,
      () => `the start of ${name}`,
    );
    assert.match(program.stdout, /listens/);
    this.routed.add(name);
  }

  /** As Kubernetes does, it doesn't wait for the requests in flight. @returns the exit code */
  stop(name: string): Promise<number> {
    this.routed.delete(name);
    return this.programs.get(name)!.end('SIGTERM');
  }

  /** Only a refused connection is tried elsewhere, because nothing was sent. */
  async ask(method: string, path: string): Promise<unknown> {
    const name = [...this.routed][this.requests++ % this.routed.size]!;
    const options = { host: '127.0.0.1', port: this.portOf(name), method, path, agent: false };
    return await new Promise((resolve, reject) => {
      request(options, (response) => {
        text(response).then((body) => {
          if (response.statusCode === 200) resolve(JSON.parse(body));
          else reject(new Error(`${name}: ${path}: ${response.statusCode} ${body}`));
        }, reject);
      })
        .on('error', (error: NodeJS.ErrnoException) => {
          if (error.code !== 'ECONNREFUSED' || this.routed.has(name)) reject(error);
          else resolve(this.ask(method, path));
        })
        .end();
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.programs.values()].map((program) => program.end('SIGKILL')));
  }

  private portOf(name: string): number {
    return this.firstPort + NAMES.length + NAMES.indexOf(name);
  }
}

describe('the example shop', () => {
  before(async () => {
    const filter = (path: string) => !/^(node_modules|build|data-.*)$/.test(basename(path));
    cpSync(join(ROOT, 'examples', 'shop'), cwd, { recursive: true, filter });
    mkdirSync(join(cwd, 'node_modules'));
    symlinkSync(ROOT, join(cwd, 'node_modules', 'dkvs'));
    symlinkSync(join(ROOT, 'node_modules', '@types'), join(cwd, 'node_modules', '@types'));
    writeFileSync(join(cwd, 'dkvs.json'), JSON.stringify({ 'election-timeout': '1s' }));
    const compiler = node([COMPILER]);
    assert.equal(await compiler.ended(), 0, compiler.output);
  });

  it('passes its own tests', async () => {
    const tests = node(['--test', '--test-reporter=tap', 'build/shop.test.js']);
    assert.equal(await tests.ended(), 0, tests.output);
    assert.match(tests.stdout, /^# pass 5$/m);
  });

  it('fails no request during a rolling restart under load', async () => {
    await using shop = new Deployment(await freePorts(2 * NAMES.length));
    await Promise.all(NAMES.map((name) => shop.start(name)));
    for (const item of ITEMS) await shop.ask('POST', `/items/${item}?add=${STOCK}`);

    const failures: unknown[] = [];
    const sold = new Map(ITEMS.map((item) => [item, 0]));
    let orders = 0;
    let isOver = false;
    const customers = Array.from({ length: CUSTOMERS }, async (_, i) => {
      const item = ITEMS[i % ITEMS.length]!;
      while (!isOver && failures.length === 0) {
        await shop
          .ask('PUT', `/orders/${++orders}?item=${item}`)
          .catch((error) => failures.push(error));
        sold.set(item, sold.get(item)! + 1);
      }
    });
    const someOrders = async () => {
      const wanted = orders + ORDERS_PER_STEP;
      await until(
        () => orders >= wanted || failures.length > 0,
        () => 'orders',
      );
    };
    try {
      for (const name of NAMES) {
        await someOrders();
        assert.equal(await shop.stop(name), 0);
        await shop.start(name);
      }
      await someOrders();
    } finally {
      isOver = true;
      await Promise.all(customers);
    }

    assert.deepEqual(failures, []);
    for (const [item, count] of sold) {
      assert.deepEqual(await shop.ask('GET', `/items/${item}`), {
        left: STOCK - count,
        sold: count,
      });
    }
    for (const name of NAMES) assert.equal(await shop.stop(name), 0);
  });
});
