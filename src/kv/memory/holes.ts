/** Holes matter to a slab once they amount to this share of it. */
const NOTABLE_SHARE = 1 / 16;

/**
 * Estimates the holes that deleted collections have left in the host's allocator: by how much the
 * collections are below their largest size. Nodes differ in it, and it affects only the length of pages.
 */
export class Holes {
  private bytes = 0;

  /** Records that collections take less memory; `freedBytes` is negative if they take more. */
  add(freedBytes: number): void {
    this.bytes = Math.max(0, this.bytes + freedBytes);
  }

  areNotableBeside(slabBytes: number): boolean {
    return this.bytes > NOTABLE_SHARE * slabBytes;
  }
}
