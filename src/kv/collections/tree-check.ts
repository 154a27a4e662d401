import { assert } from '../../base/assert.ts';
import type { Node } from './block.ts';
import { Element } from './element.ts';
import type { Packing } from './packing.ts';

/** Throws an AssertionError if a tree is malformed. For tests, because it visits every element.
 *  @param isSorted whether it has keys
 *  @returns the length of all elements */
export function checkTree(root: Node, isSorted: boolean, packing: Packing): number {
  const depths = new Set<number>();
  const element = new Element();
  let last: Uint8Array | null = null;
  let bytes = 0;
  const visit = (node: Node, depth: number): number => {
    let count = 0;
    if (!node.isBlock) {
      assert(node.children.length > 0, () => 'an inner node without children');
      assert(node.children.length === node.starts.length, () => 'children and starts differ');
      node.children.forEach((child, i) => {
        assert(child.count === node.counts[i], () => 'a child with another count');
        count += visit(child, depth + 1);
      });
      assert(node.children.length === node.counts.length, () => 'children and counts differ');
    } else {
      depths.add(depth);
      bytes += node.length;
      for (let at = 0; at < node.length; at = element.to, count++) {
        element.read(node.bytes, at);
        const isInOrder = !isSorted || last === null || element.compare(last) > 0;
        assert(isInOrder, () => 'keys that are not in order');
        last = element.bytes.slice(element.keyFrom, element.valueFrom);
        assert(element.to <= node.length, () => 'an element beyond the end of its block');
      }
      const fits = packing.fits(node.length, count);
      assert(fits, () => `a block of ${count} elements and ${node.length} bytes`);
      assert(count > 0 || node === root, () => 'an empty block');
    }
    assert(count === node.count, () => `${count} elements, but a count of ${node.count}`);
    return count;
  };
  visit(root, 0);
  assert(depths.size === 1, () => 'blocks at different depths');
  return bytes;
}
