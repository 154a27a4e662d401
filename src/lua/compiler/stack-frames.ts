import { CHUNK_NAME, LuaSyntaxError, TOO_MANY_LEVELS } from '../runtime/errors.ts';

/** The deepest tree that is compiled. The compiler itself recurses through it. */
const FRAMES_MAX = 1000;
/** The stack of Node.js holds about 5,500 of the largest frames, and `callDepthMax` is 3,000 levels. */
const LEVELS_PER_FRAME = 5 / 8;

/**
 * Counts the JavaScript frames that compiled code will take. The parser's nesting doesn't bound them: in
 * `(a + b + c) + d + e` it counts each chain by itself, but `a` is evaluated within all four additions.
 */
export class StackFrames {
  private readonly isLimited: boolean;
  private current = 0;
  /** The most frames so far in the function that is being compiled. */
  private deepest = 0;

  constructor(isLimited: boolean) {
    this.isLimited = isLimited;
  }

  /** @throws LuaSyntaxError */
  enter(frames = 1): void {
    this.current += frames;
    this.deepest = Math.max(this.deepest, this.current);
    if (this.isLimited && this.current > FRAMES_MAX)
      throw new LuaSyntaxError(`${CHUNK_NAME}: ${TOO_MANY_LEVELS}`);
  }

  leave(frames = 1): void {
    this.current -= frames;
  }

  /** Compiles the body of a function. @returns also the least call depth that a call must be charged */
  measure<T>(compile: () => T): [result: T, levels: number] {
    const { current, deepest } = this;
    this.deepest = current;
    const result = compile();
    const levels = Math.ceil((this.deepest - current) * LEVELS_PER_FRAME);
    this.deepest = deepest;
    return [result, this.isLimited ? levels : 0];
  }
}
