import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { page } from '../../structure/documents.ts';
import { sleep } from '../../until.ts';
import { type Program, shellWord } from '../program.ts';
import { buildGoRedis } from '../redis/failover/drivers.ts';
import { PHP, PYTHON, RUBY } from '../redis/sentinel/programs.ts';
import type { Deployment } from './deployment.ts';
import type { Machine } from './machines.ts';

// Checks the table of timeouts in the manual. A client connects, prints "ready", and waits for a line of
// input. Then it increments a new key, and prints the reply, and whether its connection is the same.

/** Longer than every default that needs a setting. */
const STALL_S = 7;

type Start = (machine: Machine, key: string, setting: string) => Program;

const node =
  (make: (setting: string) => string): Start =>
  (machine, key, setting) =>
    machine.startClient(
      `node --input-type=module -e ${shellWord(`
    const url = new URL(process.env.REDIS_URL);
    ${make(setting)}
    const id = await call('client', 'id');
    console.log('ready');
    await new Promise((go) => process.stdin.once('data', go));
    console.log(await call('incr', '${key}'), id === await call('client', 'id') ? 'same' : 'new');
    process.exit();`)}`,
    );

const python =
  (program: string): Start =>
  (machine, key) =>
    machine.startClient(
      `${shellWord(program)} -uc ${shellWord(`import os, redis
client = redis.from_url(os.environ['REDIS_URL'])
id = client.client_id()
input('ready')
print(client.incr('${key}'), 'same' if id == client.client_id() else 'new')`)}`,
    );

const ruby =
  (where: 'start' | 'startClient', make: string): Start =>
  (machine, key, setting) =>
    machine[where](
      `${RUBY} -e ${shellWord(`options = { url: ENV['REDIS_URL'], ${setting} }
    ${make}
    id = client.call('client', 'id')
    puts 'ready'; $stdout.flush; gets
    puts "#{client.call('incr', '${key}')} #{id == client.call('client', 'id') ? 'same' : 'new'}"`)}`,
    );

const php =
  (make: string): Start =>
  (machine, key) =>
    machine.startClient(
      `${PHP} -r ${shellWord(`$url = parse_url(getenv('REDIS_URL'));
    ${make}
    $id = $call('client', 'id');
    echo "ready\\n"; fgets(STDIN);
    echo $call('incr', '${key}'), $id === $call('client', 'id') ? " same\\n" : " new\\n";`)}`,
    );

const go: Start = (machine, key, setting) => {
  const source = `package main
    import ("context"; "fmt"; "os"; "time"; "github.com/redis/go-redis/v9")
    const _ = time.Second
    func main() {
      url, _ := redis.ParseURL(os.Getenv("REDIS_URL"))
      client := redis.NewClient(&redis.Options{
        Addr: url.Addr, Username: url.Username, Password: url.Password, ${setting}})
      all := context.Background()
      id := client.ClientID(all).Val()
      fmt.Println("ready"); fmt.Scanln()
      fmt.Println(client.Incr(all, "${key}").Val(), map[bool]string{true: "same", false: "new"}[id == client.ClientID(all).Val()])
    }`;
  const sources = machine.file(`${key}-sources`);
  mkdirSync(sources);
  writeFileSync(join(sources, 'main.go'), source);
  writeFileSync(join(sources, 'go.mod'), 'module client\n');
  assert.ok(buildGoRedis(machine.file(key), sources), "the client of go-redis doesn't compile");
  return machine.startClient(`${key}/client`);
};

const REDIS_RB = "require 'redis'; client = Redis.new(**options)";

/** By their names in the table. The machine has newer gems than the test's host. */
const CLIENTS: readonly (readonly [name: string, Start])[] = [
  [
    'ioredis 6',
    node(
      () => `const client = new (await import('${import.meta.resolve('ioredis')}')).Redis(url.href);
      const call = (...words) => client.call(...words);`,
    ),
  ],
  [
    'node-redis 6',
    node(
      () => `const client = await (await import('redis')).createClient({ url: url.href }).connect();
      const call = (...words) => client.sendCommand(words);`,
    ),
  ],
  [
    'Valkey GLIDE',
    node(
      (
        setting,
      ) => `const client = await (await import('@valkey/valkey-glide')).GlideClient.createClient({
        addresses: [{ host: url.hostname, port: Number(url.port) }],
        credentials: { username: url.username, password: url.password }, ${setting} });
      const call = (...words) => client.customCommand(words);`,
    ),
  ],
  ['redis-py up to 7', python(PYTHON)],
  ['redis-py up to 7', python(process.env['REDIS_PY_PYTHON'] ?? PYTHON)],
  ['redis-rb 4', ruby('startClient', REDIS_RB)],
  ['redis-rb 5', ruby('start', REDIS_RB)],
  [
    'Sidekiq 7.3',
    ruby('start', "require 'sidekiq'; client = Sidekiq::RedisConnection.create(options).checkout"),
  ],
  [
    'phpredis',
    php(`$client = new Redis; $client->connect($url['host'], $url['port']); $client->auth([$url['user'], $url['pass']]);
      $call = fn (...$words) => $client->rawCommand(...$words);`),
  ],
  [
    'Predis',
    php(`require 'Predis/Autoloader.php'; Predis\\Autoloader::register();
      $client = new Predis\\Client(['host' => $url['host'], 'port' => $url['port']]);
      $call = fn (...$words) => $client->executeRaw($words); $call('auth', $url['user'], $url['pass']);`),
  ],
  ['go-redis 9', go],
];

export async function outlastStall(site: Deployment): Promise<void> {
  const table = page('docs/from-redis/clients.md').text.split(/^## Timeouts$/m)[1]!;
  const trials = [];
  for (const [name, start] of CLIENTS) {
    const row = new RegExp(`^\\| [^|]*${name}[^|]* \\| (.*?) \\| (?:\`(.*?)\`)?`, 'm');
    const [, limit, needed = ''] = row.exec(table)!;
    const isShort = Number.parseFloat(limit!) < STALL_S;
    assert.equal(needed !== '', isShort, `the setting of ${name}`);
    for (const setting of new Set(['', needed])) {
      const key: string = `stalled${trials.length}`;
      const program = start(site.app, key, setting);
      await program.prints(/ready/);
      trials.push({ title: `${name} ${setting}`, key, program, outlasts: setting === needed });
    }
  }

  const signal = (name: string) =>
    Promise.all(site.nodes.map((one) => one.run(`systemctl kill --signal=${name} dkvs`)));
  await signal('STOP');
  for (const { program } of trials) program.process.stdin!.end('\n');
  await sleep(STALL_S * 1000);
  await signal('CONT');

  for (const { title, key, program, outlasts } of trials) {
    await program.ended();
    const count = (await site.app.run(`redis-cli -e -u "$REDIS_URL" get ${key}`)).trim();
    const hasWaited = /\b(ready)?1 same$/m.test(program.stdout);
    console.log(`  ${title}: ${hasWaited ? 'waited' : 'gave up'}; applied ${count || 0} times`);
    assert.equal(hasWaited, outlasts, `${title}: ${program.output}`);
    if (outlasts) assert.equal(count, '1', title);
  }
  await site.untilHealthy();
}
