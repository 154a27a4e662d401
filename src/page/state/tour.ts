import type { CommandReply, LiveCluster, LiveCondition, NodeAction } from '../live-cluster.ts';
import { leaderOf, quorumOf } from './roles.ts';

/** What a visitor may try next. */
export interface Hint {
  readonly text: string;
  /** A command to type, or something to do to a node. */
  readonly offer: string | { readonly node: string; readonly action: NodeAction } | null;
}

const FIRST_WRITE = 'SET greeting hello';

/** The action that undoes each failure that a visitor can cause. */
const REMEDIES: Partial<Record<LiveCondition, NodeAction>> = {
  stopped: 'start',
  lost: 'replace',
  frozen: 'continue',
  'cut-off': 'connect',
};

/** An acknowledged SET, and how far the tour has got with it. */
interface Write {
  readonly key: string;
  readonly value: string;
  /** The latest leader since the write. */
  leader: string | null;
  stage: 'written' | 'leader-failed' | 'read-back';
}

/**
 * Leads a visitor through a failover: write, kill the leader, read, restart the node. It advances only
 * on replies and on states of the cluster, never on what was typed or clicked.
 */
export class Tour {
  private write: Write | null = null;
  /** Why the last command hasn't advanced the tour. */
  private failure: Hint | null = null;

  replied(reply: CommandReply): void {
    const { isWrite, outcome, strings, words } = reply;
    const [name = '', key = '', value = ''] = words;
    const { write } = this;
    const isSet = /^set$/i.test(name);
    this.failure = null;
    if (outcome === 'error' || outcome === 'unavailable') {
      if (isSet) this.failure = afterRefusedSet(reply);
    } else if (isSet && outcome === 'unknown') {
      this.restart('That write may or may not have been applied. Send it again:', words.join(' '));
    } else if (isSet && words.length === 3) {
      this.write = { key, value, leader: null, stage: 'written' };
    } else if (write === null) {
      // With options, a SET may store nothing, or a key that expires during the tour.
      if (isWrite) this.restart('The tour follows a plain SET, such as:');
    } else if (write.stage === 'read-back') {
      return;
    } else if (isWrite && (words.includes(write.key, 1) || /^flush/i.test(name))) {
      this.restart(`That may have changed ${write.key}. Write a new value:`);
    } else if (outcome === 'ok' && /^get$/i.test(name) && key === write.key) {
      if (strings[0] !== write.value) {
        this.restart('That isn’t what you wrote. Has another client changed it? Start again:');
      } else if (write.stage === 'leader-failed') write.stage = 'read-back';
    }
  }

  private restart(text: string, offer = FIRST_WRITE): void {
    this.write = null;
    this.failure = { text, offer };
  }

  /** Takes note of a state of the cluster. @returns what to try in that state */
  follow(cluster: LiveCluster): Hint {
    const { write } = this;
    const leader = leaderOf(cluster)?.name ?? null;
    const remedies = cluster.nodes.flatMap(({ condition, name }) => {
      const action = REMEDIES[condition];
      return action === undefined ? [] : [{ node: name, action }];
    });
    if (write?.stage === 'written') {
      if (remedies.some(({ node }) => node === write.leader)) {
        write.stage = 'leader-failed';
        this.failure = null;
      }
      write.leader = leader ?? write.leader;
    }

    // A replacement needs a majority, so the other remedies come first.
    const simple = remedies.find(({ action }) => action !== 'replace') ?? null;
    const remedy = simple ?? remedies[0] ?? null;
    const { needed, voters, working } = quorumOf(cluster);
    if (working < needed) {
      return {
        text: 'Without a majority, the cluster accepts no writes.',
        offer: simple,
      };
    }
    if (leader === null) return { text: 'The nodes are electing a leader …', offer: null };
    if (this.failure !== null) return this.failure;
    if (write === null) {
      const text = voters === 1 ? 'Write something:' : 'Write something, then kill the leader:';
      return { text, offer: FIRST_WRITE };
    }
    if (write.stage === 'leader-failed') {
      return { text: `${leader} leads now. Read your value back:`, offer: `GET ${write.key}` };
    }
    if (write.stage === 'read-back') {
      return remedy === null
        ? { text: 'See where a write spends its time:', offer: 'EXPLAIN SET greeting again' }
        : { text: `Your value has survived. Let ${remedy.node} catch up:`, offer: remedy };
    }
    const key = write.key.replace(/^(["'])(.*)\1$/, '$2');
    const stored = `${voters === 1 ? leader : 'A majority'} has “${key}” on disk`;
    return working === needed && remedy !== null
      ? { text: `${stored}. A failover needs one more node:`, offer: remedy }
      : { text: `${stored}, so it survives this:`, offer: { node: leader, action: 'kill' } };
  }
}

function afterRefusedSet({ outcome, text, words }: CommandReply): Hint {
  const nothing = 'Nothing was written.';
  if (outcome === 'unavailable')
    return { text: `${nothing} Send it again:`, offer: words.join(' ') };
  const value = words.slice(2).join(' ');
  return text.startsWith('ERR syntax') && !/["'\\]/.test(value)
    ? { text: `${nothing} A value with spaces needs quotes:`, offer: `SET ${words[1]} "${value}"` }
    : { text: `${nothing} Try:`, offer: FIRST_WRITE };
}
