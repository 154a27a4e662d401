import type { CommandSpec } from '../../protocol/commands/command-table.ts';

/** What a client has done so far, as CLIENT LIST shows it. Only its methods change it. */
export class ClientActivity {
  readonly connectedMs: number;
  /** When the client last sent something. */
  activeMs: number;
  inputBytes = 0;
  /** The last command that has passed the checks; it may not have run yet. */
  lastCommand: CommandSpec | null = null;
  /** The number of commands that have run. */
  commands = 0;
  /** Whether the client has sent CLUSTER or READONLY, as only cluster clients do. */
  hasAskedCluster = false;

  constructor(nowMs: number) {
    this.connectedMs = nowMs;
    this.activeMs = nowMs;
  }

  received(bytes: number, nowMs: number): void {
    this.inputBytes += bytes;
    this.activeMs = nowMs;
  }

  accepted(spec: CommandSpec): void {
    // What a gateway asks for itself doesn't hide its client's last command.
    if (spec.name === 'gateway' && this.lastCommand !== null) return;
    this.lastCommand = spec;
    if (spec.where !== 'connection') return;
    this.hasAskedCluster ||= spec.name === 'readonly' || spec.name.startsWith('cluster|');
  }

  countCommand(): void {
    this.commands++;
  }

  /** Takes back the count of a command that will be dispatched again. */
  uncountCommand(): void {
    this.commands--;
  }
}
