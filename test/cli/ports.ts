import { BLOCK_SIZE, reservePorts } from '../real/ports.ts';

/**
 * The first of up to 18 consecutive ports that no other test uses until this file has ended. Their peer
 * ports, 10000 higher, are free too.
 */
export async function freePorts(count: number): Promise<number> {
  if (count > BLOCK_SIZE) throw new RangeError(`${count} ports`);
  return (await reservePorts()).first;
}
