import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { serveCommand } from '../../../src/cli/commands/serve.ts';
import { tableOf } from '../../../src/cli/commands.ts';
import { main } from '../../../src/cli/main.ts';
import { Settings } from '../../../src/nodejs/settings/settings.ts';
import { emptied, type Failure, removed, secondCluster } from '../../../src/replica/failure.ts';
import { explained } from '../../../src/server/joining/join-advice.ts';
import { StartError } from '../../../src/server/open-server.ts';
import type { ServeSettings } from '../../../src/server/serve-contract.ts';
import { refusal } from '../../../src/storage/recovery/refusal.ts';
import { slow } from '../../amount.ts';
import { members } from '../../replica/peer-world.ts';
import { FakeIo } from '../fake-io.ts';
import { runDkvs } from '../run-dkvs.ts';

const LINE = ['--cluster', 'n1=127.0.0.1:7001,n2=127.0.0.1:7002@9', '--data', './d/'];
const broken = refusal('rot', 'log-1', 0, 'corrupt');
const corruption: Failure = { code: 'rot', message: broken.message, remedy: broken.remedy };

/** What `dkvs serve` prints if the start fails like this. @returns the command, or null */
async function commandAfter(error: Error, ...flags: readonly string[]): Promise<string | null> {
  const table = tableOf([serveCommand(() => Promise.reject(error))]);
  const { err } = await runDkvs(['serve', '--name', 'n2', ...flags], { table, expectedCode: 1 });
  return /^ {2}(dkvs serve .*)$/m.exec(err)?.[1] ?? null;
}

describe('the command after a refused start', () => {
  it('lets the node join again, in an unused directory', async () => {
    const place = 'dkvs serve --name n2 --address 127.0.0.1:7002@9 --join 127.0.0.1:7001';
    assert.equal(
      await commandAfter(new StartError(emptied('n2', 'n1')), ...LINE),
      `${place} --replace n2 --data ./d/`,
    );
    assert.equal(
      await commandAfter(new StartError(corruption), ...LINE),
      `${place} --replace n2 --data ./d-2`,
    );
    assert.equal(
      await commandAfter(new StartError(removed('n2')), ...LINE),
      `${place} --data ./d-2`,
    );
  });

  it('comes after the one that saves the data of a second cluster', async () => {
    const io = new FakeIo();
    const start = () => Promise.reject(new StartError(secondCluster('n2', 'n1'), members(2)));
    const argv = ['serve', '--name', 'n2', '--cluster', 'n2=127.0.0.1:7002', '--data', 'd 2'];
    assert.equal(await main(argv, io, tableOf([serveCommand(start)])), 1);
    const lines = io.stderr.text.trimEnd().split('\n').slice(-2);
    assert.deepEqual(lines, [
      "  dkvs export n2.jsonl --data 'd 2'",
      "  dkvs serve --name n2 --address 127.0.0.1:7002 --join host1:7001 --replace n2 --data 'd 2-2'",
    ]);
  });

  it('keeps the other flags', async () => {
    const flags = ['--max-clients', '7', '--insecure', '--follower', 'redirect', '--supervised'];
    const command = await commandAfter(new StartError(corruption), ...LINE, ...flags);
    assert.match(command!, / --data \.\/d-2 --insecure --max-clients 7$/);
  });

  it('names the members that the cluster has now', async () => {
    const error = new StartError(removed('n2'), members(3));
    assert.match((await commandAfter(error, ...LINE))!, / --join host1:7001,host3:7001 /);
  });

  it('is missing where it would not help', async () => {
    const full: Failure = { code: 'disk', message: 'full', remedy: 'Make room.' };
    assert.equal(await commandAfter(new StartError(full), ...LINE), null);
    assert.equal(await commandAfter(new Error('anything else'), ...LINE), null);
    const alone = ['--cluster', 'n2=127.0.0.1:7002', '--data', 'd'];
    assert.equal(await commandAfter(new StartError(corruption), ...alone), null);
  });
});

describe('the command after a refused start of a systemd service', () => {
  const SERVE = {
    self: members(2)[1]!,
    members: members(2),
    join: null,
    dataDirectory: '/no/dkvs',
  };
  const JOIN = 'dkvs join --name n2 --address host2:7001@PEER --join host1:7001';
  const lineAfter = (failure: Failure) =>
    explained(
      new StartError(failure),
      SERVE as unknown as ServeSettings,
      new Settings(new Map()),
      'db',
    )
      .split('\n')
      .at(-1)!
      .replace(/host2:\S+/, 'host2:7001@PEER');

  it('joins while the service is stopped', () => {
    assert.equal(
      lineAfter(emptied('n2', 'n1')),
      `  systemctl stop db && ${JOIN} --replace n2 --data /no/dkvs && systemctl start db`,
    );
  });

  it('keeps corrupt files inside the only directory that the service may write to', () => {
    assert.match(
      lineAfter(corruption),
      / && mkdir \/no\/dkvs\/old && find .* --data \/no\/dkvs && /,
    );
  });

  it('saves the data of a second cluster before it is moved', () => {
    assert.match(lineAfter(secondCluster('n2', 'n1')), /stop db && dkvs export [^&]+ && mkdir /);
  });
});

describe('dkvs join', () => {
  const refusal = async (...flags: readonly string[]) => {
    const { err } = await runDkvs(['join', '--name', 'n2', '--data', 'd', ...flags], {
      expectedCode: 2,
    });
    return err;
  };

  it('needs its own name and a running member in the list', { skip: slow }, async () => {
    assert.match(await refusal('--cluster', 'n1=127.0.0.1:7001'), /no member is named "n2"/);
    assert.match(await refusal('--cluster', 'n2=127.0.0.1:7002'), /--cluster names only n2/);
  });
});

describe('dkvs serve --join', () => {
  it('overrides a --cluster in the configuration file, and the other way round', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'dkvs-config-'));
    const file = join(directory, 'dkvs.json');
    const started: ServeSettings[] = [];
    const start = (settings: ServeSettings) => {
      started.push(settings);
      return Promise.reject(new Error('enough'));
    };
    const table = tableOf([serveCommand(start)]);
    const argv = ['serve', '--name', 'n2', '--config', file, '--data', 'd'];
    try {
      writeFileSync(file, '{"cluster": "n1=127.0.0.1:7001,n2=127.0.0.1:7002"}');
      const joins = ['--join', '127.0.0.1:7001', '--address', '127.0.0.1:7002'];
      assert.equal(await main([...argv, ...joins], new FakeIo(), table), 1);
      writeFileSync(file, '{"join": "127.0.0.1:7001", "address": "127.0.0.1:7002"}');
      const cluster = ['--cluster', 'n2=127.0.0.1:7002'];
      assert.equal(await main([...argv, ...cluster], new FakeIo(), table), 1);
    } finally {
      rmSync(directory, { recursive: true });
    }
    assert.deepEqual(
      started.map((settings) => [settings.join?.nodes, settings.members.length]),
      [
        [['127.0.0.1:7001'], 0],
        [undefined, 1],
      ],
    );
  });
});
