import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { Network } from './machines.ts';

// machines.test.ts runs this with `startWithMachines`.

const network = new Network();
const [one, two] = await Promise.all([network.add('one'), network.add('two')]);
console.log(process.env['MACHINES_CGROUP']);
if (process.argv[2] === 'wait') await new Promise(() => {});

writeFileSync(
  one.file('/etc/systemd/system/echo.service'),
  `[Service]
DynamicUser=yes
ExecStart=socat TCP-LISTEN:7,fork,reuseaddr EXEC:cat
ExecStop=echo stopped in order
AmbientCapabilities=CAP_NET_BIND_SERVICE
[Install]
WantedBy=multi-user.target
`,
);
await one.run('systemctl enable --now echo');
const ask = (options: string) => `echo hello | socat -t 60 - TCP:one.dkvs.internal:7,${options}`;
const answers = async () => assert.equal(await two.run(ask('retry=600,interval=0.1')), 'hello\n');
await answers();

assert.equal(await one.run('stat -fc %T /sys/fs/cgroup'), 'cgroup2fs\n');
assert.equal(await one.run('systemctl --failed --no-legend'), '');
await one.run('test ! -w /proc/sys/vm/swappiness');
assert.doesNotMatch(await one.run('setpriv --dump'), /sys_time|sys_module/);

const waiting = one.start('echo still waiting; read stop');
await waiting.prints(/still waiting/);
assert.match(network.evidence, /^ {2}still waiting$/m);
waiting.process.stdin!.end('\n');
await waiting.ended();

await two.run('export WORD=hello\necho there > file');
const client = two.startClient(`test -e ${network.directory}; echo $WORD $(cat file); hostname -I`);
assert.equal(await client.ended(), 0, client.output);
assert.equal(client.stdout, `hello there\n${two.address} \n`);

one.unplug();
assert.notEqual(await two.start(ask('connect-timeout=0.5')).ended(), 0);
one.plugIn();
await answers();

for (const end of ['kill', 'losePower', 'shutDown'] as const) {
  assert.doesNotMatch(one.journal, /stopped in order/);
  await one[end]();
  await one.boot();
  await answers();
}
assert.match(one.journal, /stopped in order/);
process.exit(0);
