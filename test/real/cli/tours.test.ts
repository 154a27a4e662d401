import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TypedLine } from '../../../src/cli/demo/inline-connection.ts';
import { TOKEN_HEADER } from '../../../src/page/delivery.ts';
import { fetchWhole } from '../../fetch-whole.ts';
import { page } from '../../structure/documents.ts';
import { until } from '../../until.ts';
import { LocalUser } from './local-user.ts';

// Follows each tour on one cluster. The steps and their order come from the page, so a page that forgets
// to restart a node fails here.

/** Types a line into a new connection. @returns the first line of the reply */
async function ask(port: number, command: string): Promise<string> {
  const line = await TypedLine.open({ name: '', host: '127.0.0.1', port, peerPort: 0 });
  return (await line.ask(command).finally(() => line.close())) ?? '';
}

type Step = readonly [words: RegExp, follow: (...groups: string[]) => Promise<unknown>];

function stepsFor(user: LocalUser): readonly Step[] {
  /** The node that is out of service; empty if all work. */
  let down = '';
  const portOf = (name: string) => user.port + Number(name[1]) - 1;
  const leader = () =>
    user.shows(
      'leader',
      ['n1', 'n2', 'n3'].filter((name) => name !== down),
    );
  function fail(name: string): void {
    assert.equal(down, '', `the tour breaks ${name} while ${down} is down`);
    down = name;
  }
  async function recovered(): Promise<void> {
    await user.shows('follower', [down]);
    down = '';
  }
  async function press(action: string): Promise<void> {
    const { hash, origin } = new URL(await user.printed(/http:\S+/));
    const init = { method: 'POST', headers: { origin, [TOKEN_HEADER]: hash.slice(1) } };
    assert.equal((await fetchWhole(`${origin}/nodes/${down}/${action}`, init)).status, 204);
  }
  return [
    [/^npm start$/gm, () => user.start()],
    [
      /^npm start -- (--background)$/gm,
      async (flag) => {
        await user.run('dkvs cluster stop');
        await user.run(`dkvs cluster ${flag}`);
      },
    ],
    [
      /^\$ npx (dkvs .*)\n"?(\w*)/gm,
      async (line, shown) => assert.ok((await user.run(line)).includes(shown)),
    ],
    [
      /`npx (dkvs cluster kill (\w+))`/g,
      async (line, name) => {
        fail(name);
        await user.run(line);
        await user.shows('down', [down]);
        await leader();
      },
    ],
    [
      /`npx (dkvs cluster restart leader)`/g,
      async (line) => {
        fail(await leader());
        await user.run(line);
        await leader();
        await recovered();
      },
    ],
    [
      /\*\*Kill\*\*/g,
      async () => {
        fail(await leader());
        await press('kill');
        await user.shows('down', [down]);
        await leader();
      },
    ],
    [/\*\*Start\*\*/g, () => press('start').then(recovered)],
    [
      /\*\*Cut off\*\*|`npx (dkvs cluster cut-off leader)`/g,
      async (line) => {
        fail(await leader());
        await (line ? user.run(line) : press('cut-off'));
        await leader();
        assert.match(await ask(portOf(down), 'GET greeting'), /^-/);
        const status = await user.run('dkvs status');
        assert.match(status, new RegExp(`Press Reconnect.*dkvs cluster reconnect ${down}`));
        assert.doesNotMatch(status, /firewall/);
      },
    ],
    [
      /`npx (dkvs cluster freeze leader)`/g,
      async (line) => {
        fail(await leader());
        await user.run(line);
        await user.shows('frozen', [down]);
        await leader();
      },
    ],
    [/`npx (dkvs cluster continue) NAME`/g, (line) => user.run(`${line} ${down}`).then(recovered)],
    [
      /\*\*Reconnect\*\*|`npx (dkvs cluster reconnect) NAME`/g,
      async (line) => {
        await (line ? user.run(`${line} ${down}`) : press('connect'));
        // A leader that is cut off also becomes a follower, but stays in its term.
        const termOf = (name: string) => /term \d+/.exec(user.rowOf(name)!)?.[0];
        await until(
          async () => termOf(await leader()) === termOf(down),
          () => `${down} in the leader's term`,
        );
        await recovered();
      },
    ],
    [
      /`rm -r dkvs-data\/(\w+)`/g,
      async (name) => {
        fail(name);
        user.delete(name);
        await user.printed(/IS DOWN/);
        await leader();
      },
    ],
    [/`npx (dkvs cluster (?:replace|restart) n\d)`/g, (line) => user.run(line).then(recovered)],
    [
      /LEADER-PORT\n(.*)\n(.*)/g,
      async (line, shown) => assert.equal(await ask(portOf(await leader()), line), `${shown}\r\n`),
    ],
  ];
}

for (const [path, count] of [
  ['README.md', 7],
  ['docs/start/getting-started.md', 15],
] as const) {
  test(`the gateway takes writes after each step of ${path}`, async (t) => {
    let user: LocalUser;
    // A cluster in the background isn't a job of the user's terminal.
    t.after(() => user.type('dkvs cluster stop').ended());
    user = await LocalUser.create(t);
    const steps = stepsFor(user)
      .flatMap(([words, follow]) =>
        [...page(path).text.matchAll(words)].map((match) => ({ follow, match })),
      )
      .sort((a, b) => a.match.index - b.match.index);
    assert.equal(steps.length, count, 'the steps that this test recognizes');
    let visits = 0;
    for (const { follow, match } of steps) {
      await follow(...match.slice(1));
      await until(
        async () => (await ask(user.redisPort, 'EXISTS visits')).startsWith(':'),
        () => `service after ${match[0]}`,
      );
      assert.equal(await ask(user.redisPort, 'INCR visits'), `:${++visits}\r\n`, match[0]);
    }
  });
}
