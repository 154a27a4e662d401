import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { nodeId } from '../../../src/base/log/ids.ts';
import { Admission, othersNeeded } from '../../../src/replica/peers/admission.ts';

const others = (count: number) =>
  Array.from({ length: count }, (_, i) => {
    const name = `n${i + 2}`;
    return { id: nodeId(i + 2), name, host: name, port: 7000, peerPort: 17_000 };
  });

describe('admission', () => {
  it('takes one step after the other, each once the one before is durable', () => {
    const admission = new Admission(others(2), false);
    assert.equal(admission.heard(nodeId(2), 'none'), true);
    assert.deepEqual(admission.waitingFor, ['n3']);
    assert.equal(admission.mayBeAdmitted, false);
    admission.heard(nodeId(3), 'none');
    assert.equal(admission.mayBeAdmitted, true);
    admission.admitting();
    assert.equal(admission.mayBeEstablished, false);
    admission.admitted();
    assert.equal(admission.mayBeEstablished, false, 'no member has bound it yet');
    admission.heard(nodeId(2), 'same');
    admission.heard(nodeId(2), 'same');
    assert.deepEqual(admission.waitingFor, ['n3']);
    assert.equal(admission.mayBeEstablished, false, 'the same one twice is one');
    admission.heard(nodeId(3), 'same');
    assert.equal(admission.mayBeEstablished, true);
    admission.establishing();
    assert.equal(admission.mayBeEstablished, false, 'once');
    admission.established();
  });

  it('continues from the step that an earlier start has reached', () => {
    const admission = new Admission(others(2), true);
    assert.equal(admission.heard(nodeId(2), 'none'), true, 'it has not met this node yet');
    assert.equal(admission.mayBeAdmitted, false);
    assert.equal(admission.mayBeEstablished, false);
    admission.heard(nodeId(2), 'same');
    admission.heard(nodeId(3), 'same');
    assert.equal(admission.mayBeEstablished, true);
  });

  it('is refused if the name is bound to another directory, or to this one before it lost data', () => {
    assert.equal(new Admission(others(2), false).heard(nodeId(2), 'other'), false);
    assert.equal(new Admission(others(2), true).heard(nodeId(2), 'other'), false);
    assert.equal(new Admission(others(2), false).heard(nodeId(2), 'same'), false);
  });

  it('needs no others in a cluster of one', () => {
    const admission = new Admission([], false);
    assert.equal(admission.mayBeAdmitted, true);
    admission.admitting();
    admission.admitted();
    assert.equal(admission.mayBeEstablished, true);
  });
});

/** All subsets of `members` with so many members, as bits. */
function subsets(members: number, size: number): readonly number[] {
  const found: number[] = [];
  for (let set = 0; set < 2 ** members; set++) if (bitsOf(set) === size) found.push(set);
  return found;
}

function bitsOf(set: number): number {
  let bits = 0;
  for (let rest = set; rest > 0; rest = Math.floor(rest / 2)) bits += rest % 2;
  return bits;
}

describe('admission, for every combination of answers', () => {
  for (let members = 1; members <= 9; members++) {
    it(`in a cluster of ${members}`, () => {
      const rest = members - 1;
      const groups = subsets(rest, othersNeeded(members));
      // This node has forgotten what it bound. So may others, as long as a majority remembers.
      const majority = Math.floor(members / 2) + 1;
      const liarsMax = Math.max(members - majority - 1, 0);
      const first = groups[0]!;
      for (const second of groups) {
        if (rest === 0) continue;
        const remember = bitsOf(first & second) - liarsMax;
        assert.ok(remember > 0, `${first} and ${second} have only liars in common`);
      }
      assert.ok(othersNeeded(members) <= rest);
    });
  }
});
