import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { type Story, storyOf, storyText, unreadParts } from '../../src/playground/story.ts';
import { defaultSettings } from '../../src/sim/plan.ts';

const scene: Story = {
  begins: 'failover',
  without: 'pre-vote',
  actions: [
    { atMs: 1200.5, action: ['ask', 'you', 'SET "a & b=~%" \'ü\' #1'] },
    { atMs: 1300.001, action: ['kill', 'n1'] },
  ],
  atMs: 1500,
};

describe('a link', () => {
  it('holds the whole story', () => {
    assert.deepEqual(storyOf(storyText(scene)), scene);
    assert.deepEqual(storyOf(`#${storyText(scene)}`), scene);
  });

  it('holds a run of dkvs sim with its options', () => {
    const settings = { ...defaultSettings, seed: 7, nodes: 5, seconds: 20, onlyFaults: [3, 8] };
    const story: Story = { begins: settings, without: null, actions: [], atMs: 12_345.678 };
    assert.equal(storyText(story), 'sim=7&seconds=20&nodes=5&faults=3,8&at=12345.678');
    assert.deepEqual(storyOf(storyText(story)), story);
    const none: Story = { ...story, begins: { ...settings, onlyFaults: [] } };
    assert.deepEqual(storyOf(storyText(none)), none);
  });

  it('holds a story of many hours', () => {
    const actions = [{ atMs: 99_999_998, action: ['kill', 'n1'] }] as const;
    for (const begins of ['free', { ...defaultSettings, seed: 7, seconds: 100_000 }] as const) {
      const story: Story = { begins, without: null, actions, atMs: 99_999_999 };
      assert.deepEqual(storyOf(storyText(story)), story);
      assert.deepEqual(unreadParts(storyText(story)), []);
    }
  });

  it('has no character that ends an address in a text', () => {
    assert.match(storyText(scene), /^[\w.~%&=()*!'-]+$/);
  });

  it('that is damaged still shows something', () => {
    const free: Story = { begins: 'free', without: null, actions: [], atMs: null };
    const damaged = ['', '#', '&&=', 'scene=nothing', 'scene=toString&at=x&without=valueOf'];
    for (const text of [
      ...damaged,
      'at=-5',
      'at=1e9',
      'at=9999999999999',
      'sim=x',
      'do=1~explode~n1',
    ]) {
      assert.deepEqual(storyOf(text), free, text);
      if (text.length > 3) assert.deepEqual(unreadParts(text), text.split('&'));
    }
    const { actions } = storyOf('do=5~ask~you~%E0%A4%A&do=x~kill~n1&do=7~kill');
    assert.deepEqual(actions, [
      { atMs: 5, action: ['ask', 'you', '%E0%A4%A'] },
      { atMs: 7, action: ['kill'] },
    ]);
  });
});
