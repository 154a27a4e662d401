import { EMPTY_BYTES } from '../../../base/bytes/bytes.ts';
import type { Entry } from '../../../base/log/entry.ts';
import type { Change } from '../../../kv/changes/history.ts';
import {
  type SimChanges,
  type SimChangesLost,
  type SimDamageReport,
  type SimNode,
  Violation,
} from '../../observer.ts';
import { databaseOf } from '../../reference/store.ts';
import { Checker } from '../checker.ts';

/** A node's history of changes is compared once per this many entries. That is enough, because a wrong
 *  change stays in the history for a while. */
const READ_EVERY = 16;
const ALL = Number.POSITIVE_INFINITY;

/**
 * R6, change feed: every node can return the latest changes of keys, each once, in order and with its
 * revision, and knows since which revision it has all of them.
 *
 * Evidence: the whole history of each node after a start, after the install of a snapshot and from time
 * to time, compared with that of the reference machine after the same entry. Also the replies that
 * clients get as they move from node to node: each has exactly the changes from the requested revision up
 * to the one that the client is to continue from.
 */
export class ChangesChecker extends Checker {
  /** Whether a node had wrong data (S25). Its clients may have read its changes before it stopped. */
  private hasWrongNode = false;

  override started(node: SimNode): void {
    this.check(node, 'starts');
  }

  override snapshotInstalled(node: SimNode): void {
    this.check(node, 'installs a snapshot');
  }

  override applied(node: SimNode, { index }: Entry): void {
    if (index % READ_EVERY === 0) this.check(node, 'applies entries');
  }

  override damaged(_node: SimNode, { what }: SimDamageReport): void {
    if (what === 'flipped memory') this.hasWrongNode = true;
  }

  override changesRead({ prefix, from, next, changes }: SimChanges): void {
    if (this.hasWrongNode) return;
    const { history } = this.runHistory.reference;
    const all = history.changes.slice(firstSince(history.changes, from)).filter(isOfDatabase0);
    const isWanted = ({ key, kind }: Change) => kind === 'flushall' || key.startsWith(prefix);
    const expected = all.filter((each) => each.revision < next && isWanted(each));
    const what = `CHANGES ${prefix} FROM ${from}, which continues at revision ${next},`;
    checkEqual(what, changes, expected);
    if (next === from ? changes.length === 0 : next > from && next <= history.range.next) return;
    throw new Violation('R6', `${what} can't continue there`);
  }

  override changesLost({ from, begin }: SimChangesLost): void {
    const hasBegun = this.runHistory.histories.some((range) => range.begin === begin);
    if (begin > from && hasBegun) return;
    throw new Violation(
      'R6',
      `a client that asks for revision ${from} is told to continue from ${begin}, but no history ` +
        'began there',
    );
  }

  private check(node: SimNode, when: string): void {
    if (node.damage.memory || !this.runHistory.isReferenceComplete) return;
    const machine = node.machine!;
    const { histories, reference } = this.runHistory;
    const { begin, next, from, to } = histories[machine.lastApplied]!;
    const where = `${node.name} ${when} up to ${machine.lastApplied}, and its history`;
    // Asking for revision 0, which no history has, makes the node tell where its history begins.
    const all = machine.changesFrom(EMPTY_BYTES, 0, ALL, ALL);
    if (!('begin' in all) || all.begin !== begin) {
      const own = 'begin' in all ? all.begin : 0;
      throw new Violation('R6', `${where} begins at revision ${own}, not ${begin}`);
    }
    const read = machine.changesFrom(EMPTY_BYTES, begin, ALL, ALL);
    const changes = 'begin' in read ? [] : read.changes;
    checkEqual(where, changes, reference.history.changes.slice(from, to).filter(isOfDatabase0));
    const end = 'begin' in read ? read.begin : read.next;
    if (end === next) return;
    throw new Violation('R6', `${where} continues at revision ${end}, not ${next}`);
  }
}

const isOfDatabase0 = ({ key }: Change): boolean => databaseOf(key) === 0;

/** The position in `changes` of the first change since this revision. */
function firstSince(changes: readonly Change[], from: number): number {
  let at = changes.length;
  while (at > 0 && changes[at - 1]!.revision >= from) at--;
  return at;
}

function checkEqual(what: string, changes: readonly Change[], expected: readonly Change[]): void {
  const length = Math.max(changes.length, expected.length);
  for (let at = 0; at < length; at++) {
    if (areEqual(changes[at], expected[at])) continue;
    throw new Violation('R6', `${what} has ${textOf(changes[at])}, not ${textOf(expected[at])}`);
  }
}

function areEqual(one: Change | undefined, other: Change | undefined): boolean {
  return (
    one !== undefined &&
    one.revision === other?.revision &&
    one.kind === other.kind &&
    one.key === other.key &&
    one.value === other.value
  );
}

function textOf(change: Change | undefined): string {
  if (change === undefined) return 'no other change';
  const { revision, kind, key, value } = change;
  return `${kind} ${key}${value === null ? '' : ` ${value}`} at revision ${revision}`;
}
