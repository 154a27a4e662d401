import { type DiskDone, DiskError } from '../platform/disk.ts';

/**
 * Runs one step of an asynchronous disk operation, and passes a DiskError that the step throws to
 * `done`. The step must not call `done` before it returns.
 */
export function step(done: (error: DiskError) => void, body: () => void): void {
  try {
    body();
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    done(error);
  }
}

/** Chains the asynchronous disk operations of one `Storage`. After the first error, no further step
 *  runs. */
export class DiskSteps {
  /** No further step runs, because the storage was closed or an operation has failed. */
  ended = false;
  private readonly onFailure: (error: DiskError) => void;

  /** @param onFailure called at most once */
  constructor(onFailure: (error: DiskError) => void) {
    this.onFailure = onFailure;
  }

  /** @returns a callback for a disk operation, which runs `next` if the operation has succeeded. */
  before(next: () => void): DiskDone {
    return (error) => {
      if (this.ended) return;
      if (error !== null) this.fail(error);
      else step((thrown) => this.fail(thrown), next);
    };
  }

  fail(error: DiskError): void {
    if (this.ended) return;
    this.ended = true;
    this.onFailure(error);
  }
}
