import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { getHeapStatistics } from 'node:v8';
import { BlockedHeap, roomAfterHeap } from '../../../src/nodejs/memory/blocked-heap.ts';

const MIB = 2 ** 20;
const mapping = (range: string, name = '') => `${range} rw-p 00000000 00:00 0 ${name}\n`;
const PROGRAM = mapping('0565d000-05689000');
const HEAP = mapping('190e7000-19300000', '     [heap]');

describe('the room after the heap', () => {
  it('reaches to the next mapping', () => {
    assert.equal(roomAfterHeap(PROGRAM + HEAP + mapping('19300000-19302000')), 0);
    assert.equal(roomAfterHeap(PROGRAM + HEAP + mapping('10019300000-10019340000')), 2 ** 40);
  });

  it('begins after the last part of the heap', () => {
    const maps = HEAP + mapping('19300000-19400000', '[heap]') + mapping('19500000-19600000');
    assert.equal(roomAfterHeap(maps), MIB);
  });

  it('is unknown without a heap', () => {
    assert.equal(roomAfterHeap(PROGRAM), Number.POSITIVE_INFINITY);
  });
});

describe('a blocked heap', () => {
  it('is extended after each step of growth, and keeps no buffer', (t) => {
    const { mock } = t.mock.method(Buffer, 'allocUnsafeSlow');
    const heap = new BlockedHeap();
    const before = getHeapStatistics().external_memory;
    const calls = [50, 53, 54, 86, 54, 57, 58].map((mib) => {
      heap.extend(mib * MIB);
      return mock.callCount();
    });
    assert.deepEqual(calls, [1, 1, 2, 3, 3, 3, 4]);
    assert.ok(getHeapStatistics().external_memory < before + MIB);
  });

  it('stays as it is if the address space has no room for a segment', (t) => {
    const { mock } = t.mock.method(Buffer, 'allocUnsafeSlow', () => {
      throw new RangeError('Array buffer allocation failed');
    });
    new BlockedHeap().extend(50 * MIB);
    assert.equal(mock.callCount(), 1);
  });
});
