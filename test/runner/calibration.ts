/** The CPU time of one round on the reference machine, a slow virtual core. */
const REFERENCE_MS = 40;
/** The first rounds also pay for compiling. */
const ROUNDS_MIN = 9;

/** Measures how slow this machine is, with work that is typical of tests and uses no code of DKVS. */
export class Calibration {
  private readonly roundsMs: number[] = [];

  /** Rounds between other work see the same shared caches and cores as that work. */
  runRound(): void {
    const before = process.cpuUsage();
    for (let batch = 0; batch < 20; batch++) {
      const entries = new Map<string, object>();
      for (let i = 0; i < 500; i++) {
        const key = `key:${(i * 7919 + batch) % 10_007}`;
        entries.set(key, JSON.parse(Buffer.from(JSON.stringify({ key, i })).toString()));
      }
      for (const key of [...entries.keys()].sort()) entries.delete(key);
    }
    const { user, system } = process.cpuUsage(before);
    this.roundsMs.push((user + system) / 1000);
  }

  /** 2 means that work takes twice the CPU time that it takes on the reference machine. */
  slowness(): number {
    while (this.roundsMs.length < ROUNDS_MIN) this.runRound();
    const sorted = this.roundsMs.toSorted((a, b) => a - b);
    return sorted[sorted.length >> 1]! / REFERENCE_MS;
  }
}

/** A limit on CPU time, raised on a machine that is slower than the reference machine. */
export function cpuLimitMs(ms: number): number {
  return ms * Math.max(1, new Calibration().slowness());
}
