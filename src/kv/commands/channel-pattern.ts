import { Glob } from './glob.ts';

/**
 * The most comparisons that matching a pattern may take, for each byte of the pattern and the channel.
 * Patterns that people write take one or two. A pattern that takes more would delay all clients of the
 * node.
 */
const STEPS_PER_BYTE = 16;
const STEPS_MIN = 1024;

/** A pattern for names of channels. */
export class ChannelPattern {
  readonly text: string;
  private readonly glob: Glob;

  constructor(text: string) {
    this.text = text;
    this.glob = new Glob(text);
  }

  /** The number of comparisons that all matches have taken so far. */
  get steps(): number {
    return this.glob.steps;
  }

  matches(channel: string): boolean | 'too costly' {
    const { glob, text } = this;
    if (!channel.startsWith(glob.prefix)) return false;
    const stepsMax = STEPS_MIN + STEPS_PER_BYTE * (text.length + channel.length);
    return glob.matches(channel, glob.steps + stepsMax);
  }
}
