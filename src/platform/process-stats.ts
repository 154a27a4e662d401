/** Stats about the process of a node, for INFO. */
export interface HostStats {
  readonly processId: number;
  /** The operating system, for example "Linux 6.1.0 x64". */
  readonly system: string;
  /** The JavaScript runtime, for example "node v24.1.0". */
  readonly runtime: string;
  /** How large the JavaScript heap may become. */
  readonly heapBytesMax: number;
  memory(): MemoryStats;
  cpu(): CpuStats;
}

export interface MemoryStats {
  /** The memory that JavaScript objects and buffers take. */
  readonly usedBytes: number;
  /** The resident set of the process: now, and its highest value so far. */
  readonly residentBytes: number;
  readonly residentPeakBytes: number;
  /** The memory of the machine. */
  readonly systemBytes: number;
}

export interface CpuStats {
  readonly userSeconds: number;
  readonly systemSeconds: number;
}
