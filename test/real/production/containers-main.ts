import assert from 'node:assert/strict';
import { page } from '../../structure/documents.ts';
import { stepsByHeading } from '../guide-page.ts';
import { shellWord } from '../program.ts';
import { copyCheckout, startEngine } from './engine.ts';
import { Network } from './machines.ts';
import { untilSlowly } from './until-slowly.ts';

// containers.test.ts runs this with `runWithMachines`.

const sections = new Map(stepsByHeading(page('docs/operating/containers.md').text));
// app-checks.ts follows this section.
sections.delete("Connect from a container to the machine's gateway");
const unused = new Set([...sections.values()].flat());
const network = new Network();
const box = await network.add('box');
const REDIS = 'redis-cli -e -u redis://127.0.0.1:7099';

function block(heading: string, index: number): string {
  const step = sections.get(heading)![index]!;
  unused.delete(step);
  return step.script;
}

/** Runs commands in zsh. Unlike `run`, it waits as long as a build makes progress. */
async function paste(script: string): Promise<string> {
  const program = box.start(`zsh -ec ${shellWord(script)}`);
  program.process.stdin!.end();
  program.process.stdout!.on('data', (text: string) => {
    for (const line of text.match(/STEP \d.{0,40}/g) ?? []) say(line);
  });
  await program.closed;
  assert.equal(program.code, 0, `${script}\n${program.output}`);
  await box.run(script.match(/^export .*\n/gm)?.join('') ?? 'true');
  return program.stdout;
}

function say(text: string): void {
  console.log(`at ${Math.round(process.uptime())} s: ${text}`);
}

/** Waits until a container's own health check passes, or fails. */
async function untilCheck(container: string, code: 0 | 1): Promise<void> {
  await untilSlowly(
    async () => (await box.start(`podman healthcheck run ${container}`).ended()) === code,
    () => `the health check of ${container} to exit with ${code}`,
  );
}

async function buildAndStart(): Promise<void> {
  copyCheckout(box);
  await startEngine(box);
  const output = await paste(block('Docker Compose', 0));
  assert.match(output, /^OK$/m);
  assert.equal(output.match(/^n\d .* (leader|follower) /gm)?.length, 3, output);
  const states = await box.run("docker compose ps --format '{{.Service}}'");
  assert.equal(states, 'archive\ndkvs\nn1\nn2\nn3\n');
  for (const service of ['archive', 'dkvs']) await untilCheck(`examples-${service}-1`, 0);
}

/** The second failover needs the node that was killed first, which has a new IP address by then. */
async function killLeaders(): Promise<void> {
  // redis-cli has one connection, and exits at the first error.
  const writer = box.start(`echo $$ > writer.pid; exec ${REDIS} -r -1 -i 0.02 incr counter`);
  const replies = () => writer.stdout.split('\n').slice(0, -1);
  const continues = async () => {
    const count = replies().length;
    await untilSlowly(
      () => writer.hasEnded || replies().length > count + 5,
      () => 'more writes',
    );
    assert.ok(!writer.hasEnded, writer.output.slice(-500));
  };
  for (const name of ['n1', 'n2']) {
    const container = `examples-${name}-1`;
    const address = () => box.run(`docker exec ${container} hostname -I`);
    const before = await address();
    await box.run(`docker exec examples-archive-1 dkvs transfer ${name} --timeout 60s`);
    await continues();
    await box.run(`docker kill ${container}`);
    await continues();
    await box.run(`docker start ${container}`);
    await untilCheck(container, 0);
    assert.notEqual(await address(), before);
  }
  await box.run('kill $(cat writer.pid); rm writer.pid');
  await writer.ended();
  assert.deepEqual(
    replies(),
    replies().map((_, index) => `${index + 1}`),
  );
}

async function restore(): Promise<void> {
  await paste(block('Docker Compose', 1));
  await box.run(`${REDIS} set greeting 'after the backup'`);
  await paste(block('Docker Compose', 2));
  const replace = block('Docker Compose', 3);

  const volumes = () => box.run("podman volume inspect --format '{{.CreatedAt}}' examples_n1");
  const before = await volumes();
  await box.run('mv rescued.backup whole.backup; head -c 100 whole.backup > rescued.backup');
  await box.start(replace.replace(/^docker compose up .*/m, '')).ended();
  assert.equal(await volumes(), before, 'a broken backup has replaced the volumes');
  await box.run('mv whole.backup rescued.backup');

  const ids = (await paste(replace)).match(/new cluster \w+/g)!;
  assert.deepEqual(ids, [ids[0], ids[0], ids[0]]);
  assert.notEqual(await volumes(), before);
  assert.equal(await box.run(`${REDIS} get greeting`), 'after the backup\n');
  const verify = 'docker exec -i examples-archive-1 dkvs snapshot verify';
  await box.run(`${verify} /data/archive; ${verify} - < monday.backup`);
}

/** The nodes of Compose are stopped meanwhile, which frees their ports. */
async function runTheImage(): Promise<void> {
  await box.run('docker compose stop n1 n2 n3');
  await box.run(`mkdir -m 700 dkvs-secrets
    docker run --rm --user 0 --volume "$PWD/dkvs-secrets:/out" --entrypoint dkvs localhost/dkvs-compose certificates /out`);
  const script = block('Mount secrets', 0);
  const withoutChown = box.start(script.replace(/^sudo .*/m, '').replace('--detach', '--rm'));
  await withoutChown.closed;
  assert.notEqual(withoutChown.code, 0);
  assert.match(withoutChown.stderr, /\/secrets\//);
  await paste(script);
  await untilCheck('n1', 0);
  // The backups and secrets in the clone were not copied, so the build has come from the cache.
  const layers = (image: string) => box.run(`podman inspect -f '{{.RootFS.Layers}}' ${image}`);
  assert.equal(await layers('dkvs:latest'), await layers('localhost/dkvs-compose'));

  await box.run('docker run --detach --name plain dkvs --name n1 --cluster n1=127.0.0.1:7001');
  await untilCheck('plain', 0);
  await box.run('docker run --detach --name idle --entrypoint sleep dkvs infinity');
  await untilCheck('idle', 1);
  await box.run('podman rm --force --time 0 n1 plain idle');
}

async function noticeLostNodes(): Promise<void> {
  for (const service of ['archive', 'dkvs']) await untilCheck(`examples-${service}-1`, 1);
}

async function changeFiles(): Promise<void> {
  assert.match(await paste(block('Docker Compose', 4)), /^OK$/m);
}

try {
  for (const step of [
    buildAndStart,
    killLeaders,
    restore,
    runTheImage,
    noticeLostNodes,
    changeFiles,
  ]) {
    say(step.name);
    await step();
  }
  assert.deepEqual([...unused], []);
  const [, microseconds] = (await box.run('cat /sys/fs/cgroup/cpu.stat')).split(/\s/);
  say(`done, with ${Math.round(Number(microseconds) / 1e6)} s of CPU time`);
} catch (error) {
  console.error(network.evidence, '\n', error);
  process.exitCode = 1;
}
process.stderr.write('', () => process.exit());
