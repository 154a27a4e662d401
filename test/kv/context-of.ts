import type { CommandContext } from '../../src/kv/command-context.ts';
import type { StateView } from '../../src/kv/state-view.ts';

/** What the commands of a machine get, for tests that look at stored values or plant a fault. */
export const contextOf = (machine: StateView): CommandContext =>
  (machine as unknown as { context: CommandContext }).context;
