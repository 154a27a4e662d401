import assert from 'node:assert/strict';
import { basename } from 'node:path';
import { Network } from './machines.ts';
import { untilSlowly } from './until-slowly.ts';

// package.test.ts runs this with `runWithMachines`.

const [scenario, ...packages] = process.argv.slice(2);
const [deb, tarball] = packages.map((path) => `./${basename(path)}`);
const machine = await new Network().add('n1');
machine.upload(packages);

const UNITS = '$(ls /usr/lib/systemd/system | grep ^dkvs)';
const NODE = {
  name: 'n1',
  cluster: 'n1=127.0.0.1:7001',
  data: '/var/lib/dkvs',
  http: '127.0.0.1:7100',
};

async function run(script: string): Promise<string> {
  console.log(script);
  return (await machine.run(`{ ${script}\n} 2>&1`)).trim();
}

const apt = (words: string) => run(`umask 077; apt-get -y ${words}`);
const processOf = (unit: string) => run(`systemctl show --property=MainPID --value ${unit}`);
const enabledUnits = () =>
  run("systemctl list-unit-files --state=enabled --no-legend 'dkvs*' | cut -d ' ' -f 1");
const processes = () => run('pgrep --list-full --euid dkvs,dkvs-gateway || true');

async function answers(port: number, command: string, reply: string): Promise<void> {
  await untilSlowly(
    async () => (await run(`redis-cli -p ${port} ${command} || true`)) === reply,
    () => `${reply} from port ${port}:\n${machine.journal}`,
  );
}

async function startNode(): Promise<void> {
  await run(`echo '${JSON.stringify(NODE)}' > /etc/dkvs.json; systemctl enable --now dkvs`);
  await answers(7001, 'set greeting hello', 'OK');
}

async function startGateway(): Promise<void> {
  await run(`echo '{ "connect": "127.0.0.1:7001", "http": "7101" }' > /etc/dkvs/gateway.json
    systemctl enable --now dkvs-gateway.socket dkvs-gateway`);
}

async function installsQuietly(): Promise<void> {
  assert.doesNotMatch(await apt(`install ${deb}`), /dkvs: warning/);
  // The first boot of an image applies the presets.
  await run(`systemctl preset ${UNITS}`);
  assert.equal(await enabledUnits(), '');
  assert.equal(await run("systemctl list-units --no-legend 'dkvs*'"), '');
  assert.equal(await processes(), '');
}

/** In the new version, every file of the program is broken. So the old processes must need none. */
async function upgradeDisturbsNothing(): Promise<void> {
  const page = 'curl -fsS 127.0.0.1:7100/ | sha256sum';
  const before = [await processes(), await run(page)];
  await run(`dpkg-deb --raw-extract ${deb} next
    dpkg-deb --extract ${deb} old
    sed -i 's/^Version: .*/&+next/' next/DEBIAN/control
    find next/usr/lib/dkvs/{bin,build,src} -type f -exec sh -c 'echo broken | tee "$@"' sh {} + > /dev/null
    dpkg-deb -Znone --build next next.deb`);
  const output = await apt('install ./next.deb');
  assert.match(output, /dkvs\.service keeps running its old version/);
  assert.match(output, /dkvs-gateway\.service keeps running its old version/);
  assert.equal(await run('cat /usr/bin/dkvs'), 'broken');
  await run('test ! -e /usr/lib/dkvs/build/bundles/compiled');
  await answers(6379, `eval "return redis.call('get', KEYS[1])" 1 greeting`, 'hello');
  await run('old/usr/bin/dkvs backup snapshot.backup --timeout 60s');
  await run('curl -fsS 127.0.0.1:7100/metrics 127.0.0.1:7101/metrics');
  assert.deepEqual([await processes(), await run(page)], before);
}

async function alone(): Promise<void> {
  await installsQuietly();
  assert.equal(await run('dpkg --verify dkvs'), '');
  assert.equal(await run('stat -c "%U %a" /etc/dkvs'), 'root 755');
  await run('runuser -u nobody cat /usr/share/dkvs/examples/alerts.yml > /dev/null');
  await startNode();
  await startGateway();
  await run(`install -d -o dkvs /var/lib/dkvs-backups
    dkvs backup /var/lib/dkvs-backups/first.backup --timeout 60s
    test -d /usr/lib/dkvs/build/bundles/compiled`);
  await answers(6379, 'get greeting', 'hello');

  await upgradeDisturbsNothing();
  await apt(`install --allow-downgrades ${deb}`);

  await run('dkvs --version');
  await apt('remove dkvs');
  assert.equal(await processes(), '');
  assert.equal(await run("ss -Hlt 'sport = 6379'"), '');
  await run('test ! -e /usr/lib/dkvs');
  const kept = `id dkvs; find /var/lib/dkvs* /etc/dkvs* -type f -exec sha256sum {} + | sort`;
  const before = await run(kept);
  assert.match(before, /first\.backup/);
  assert.match(await apt('purge dkvs'), /keeping \/var\/lib\/dkvs\r?$/m);
  assert.equal(await run(kept), before);
  assert.equal(await run("find /etc/systemd/system -name 'dkvs*'"), '');

  await installsQuietly();
  await run('systemctl start dkvs');
  await answers(7001, 'get greeting', 'hello');
}

async function besideNpm(): Promise<void> {
  // Earlier guides installed units that name npm's path, and only one user.
  await run(`npm install --global --prefix /usr/local ${tarball}
    examples=/usr/local/lib/node_modules/dkvs/examples
    grep '^u dkvs ' $examples/dkvs.sysusers | install -D -m 644 /dev/stdin /etc/sysusers.d/dkvs.conf
    systemd-sysusers
    cp $examples/*.service $examples/*.timer /etc/systemd/system/
    sed -i 's|^ExecStart=dkvs|ExecStart=/usr/local/bin/dkvs|' /etc/systemd/system/dkvs*.service`);
  await startNode();
  const before = [await processOf('dkvs'), await enabledUnits()];
  await apt(`install ${deb}`);
  await run('id dkvs-gateway');
  await apt('purge dkvs');
  assert.deepEqual([await processOf('dkvs'), await enabledUnits()], before);

  const output = await apt(`install ${deb}`);
  assert.match(output, /warning: units in \/etc\/systemd\/system hide/);
  assert.match(output, /warning: \/usr\/local\/bin\/dkvs hides/);
  const advice = output.slice(output.indexOf('dkvs: warning')).match(/^ {2}\w[^\r\n]*/gm)!;
  await run(advice.join('\n'));
  assert.deepEqual([await processOf('dkvs'), await enabledUnits()], before);
  assert.doesNotMatch(await apt(`reinstall ${deb}`), /dkvs: warning/);

  await machine.reboot();
  await answers(7001, 'get greeting', 'hello');
  assert.match(await processes(), /\/usr\/bin\/node /);
  await apt('purge dkvs');
  assert.equal(await run("find /etc/systemd/system -name 'dkvs*'"), '');
}

async function withOldNode(): Promise<void> {
  await apt('purge nodejs');
  // The version that Debian 13 has.
  await run(`mkdir -p old/DEBIAN
    printf 'Package: nodejs\\nVersion: 20.19.2\\nArchitecture: all\\nMaintainer: test\\nDescription: test\\n' > old/DEBIAN/control
    dpkg-deb -Znone --build old nodejs.deb`);
  assert.match(await apt(`install ./nodejs.deb ${deb} || true`), /Depends: nodejs \(>= 26/);
}

const SCENARIOS = { alone, 'beside-npm': besideNpm, 'old-node': withOldNode };
await SCENARIOS[scenario as keyof typeof SCENARIOS]();
process.exit();
