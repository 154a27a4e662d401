import assert from 'node:assert/strict';
import { afterEach, beforeEach, describe, it, mock } from 'node:test';
import { setImmediate as settled } from 'node:timers/promises';
import { SharedFeed } from '../../src/page/shared-feed.ts';

interface Stream {
  send(state: string | null): void;
  end(result: 'ended' | 'refused'): void;
}

/** A tab whose stream the test plays. */
class Tab {
  /** The states, and `lost` or `refused`. */
  readonly seen: string[] = [];
  /** Null unless the tab has a connection. */
  stream: Stream | null = null;
  readonly feed: SharedFeed;

  constructor(browser: Tab[]) {
    this.feed = new SharedFeed({
      read: (send, signal) =>
        new Promise((resolve) => {
          const end: Stream['end'] = (result) => {
            if (this.stream === stream) this.stream = null;
            resolve(result);
          };
          const stream = { send, end };
          this.stream = stream;
          signal.addEventListener('abort', () => end('ended'));
        }),
      tell: (message) => {
        for (const tab of browser) if (tab !== this) tab.feed.hear(message);
      },
      onState: (state) => this.seen.push(state),
      onLost: () => this.seen.push('lost'),
      onRefused: () => this.seen.push('refused'),
    });
    browser.push(this);
    mock.timers.tick(1);
    void this.feed.takeOver();
  }
}

describe("the tabs' shared stream of states", () => {
  let tabs: Tab[];
  const streams = () => tabs.flatMap(({ stream }) => stream ?? []);
  const send = (state: string | null) => {
    for (const tab of tabs) tab.stream?.send(state);
  };
  const lastSeen = () => tabs.map(({ seen }) => seen.at(-1));

  beforeEach(() => {
    mock.timers.enable({ apis: ['setTimeout', 'Date'] });
    tabs = [];
    for (let i = 0; i < 3; i++) new Tab(tabs);
    send('a');
  });
  afterEach(() => mock.timers.reset());

  it('is read by the newest tab alone, and reaches all', async () => {
    await settled();
    assert.deepEqual(streams(), [tabs[2]!.stream]);
    send('b');
    assert.deepEqual(lastSeen(), ['b', 'b', 'b']);
    assert.ok(tabs.every(({ seen }) => !seen.includes('lost')));
  });

  it('moves to one other tab when its reader is closed', () => {
    tabs.pop()!.feed.giveUp();
    send('b');
    assert.deepEqual([streams().length, lastSeen()], [1, ['b', 'b']]);
  });

  it('moves after a silence if its reader has crashed, but not while signs of life arrive', () => {
    for (let i = 0; i < 5; i++) {
      mock.timers.tick(10_000);
      send(null);
    }
    tabs.pop();
    assert.equal(streams().length, 0);
    mock.timers.tick(25_000);
    send('b');
    assert.deepEqual([streams().length, lastSeen()], [1, ['b', 'b']]);
  });

  for (const [result, seen] of [
    ['ended', 'lost'],
    ['refused', 'refused'],
  ] as const) {
    it(`tells every tab if the server has ${result} it, and retries only a lost stream`, async () => {
      for (let round = 0; round < 2; round++) {
        for (const stream of streams()) stream.end(result);
        await settled();
      }
      assert.deepEqual([streams().length, lastSeen()], [0, [seen, seen, seen]]);
      mock.timers.tick(500);
      assert.equal(streams().length, result === 'ended' ? 3 : 0);
    });
  }
});
