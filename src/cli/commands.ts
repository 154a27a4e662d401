import type { CliCommand } from './command.ts';

/**
 * To add a command, export it as `command` from a file in commands/, and add a line here. The help
 * lists the commands of each group in this order. A file is loaded when its command runs, because
 * loading the whole server would double the time of `dkvs get`.
 */
const files: ReadonlyMap<string, () => Promise<{ readonly command: CliCommand }>> = new Map([
  ['cluster', () => import('./commands/cluster.ts')],
  ['demo', () => import('./commands/demo.ts')],
  ['serve', () => import('./commands/serve.ts')],
  ['join', () => import('./commands/join.ts')],
  ['gateway', () => import('./commands/gateway.ts')],
  ['certificates', () => import('./commands/certificates.ts')],
  ['status', () => import('./commands/status.ts')],
  ['member', () => import('./commands/member.ts')],
  ['transfer', () => import('./commands/transfer.ts')],
  ['monitor', () => import('./commands/monitor.ts')],
  ['top', () => import('./commands/top.ts')],
  ['prefixes', () => import('./commands/prefixes.ts')],
  ['prompt', () => import('./commands/prompt.ts')],
  ['backup', () => import('./commands/backup.ts')],
  ['recover', () => import('./commands/recover.ts')],
  ['restore', () => import('./commands/restore.ts')],
  ['export', () => import('./commands/export.ts')],
  ['import', () => import('./commands/import.ts')],
  ['history', () => import('./commands/history.ts')],
  ['snapshot', () => import('./commands/snapshot.ts')],
  ['wal', () => import('./commands/wal.ts')],
  ['watch', () => import('./commands/watch.ts')],
  ['subscribe', () => import('./commands/subscribe.ts')],
  ['explain', () => import('./commands/explain.ts')],
  ['lock', () => import('./commands/lock.ts')],
  ['completion', () => import('./commands/completion.ts')],
  ['sim', () => import('./commands/sim.ts')],
]);

/** The commands that the cluster runs, such as GET. They come from the table of the protocol. */
async function dataCommands(): Promise<readonly CliCommand[]> {
  return (await import('./commands/data.ts')).dataCommands;
}

export interface CommandTable {
  /** Finds a command by its name, which must be in lower case. */
  find(name: string): Promise<CliCommand | undefined>;
  /** Every command, in the order of the help. */
  all(): Promise<readonly CliCommand[]>;
}

export const commandTable: CommandTable = {
  async find(name) {
    const file = files.get(name);
    if (file !== undefined) return (await file()).command;
    return (await dataCommands()).find((command) => command.name === name);
  },
  async all() {
    const loaded = await Promise.all([...files.values()].map((load) => load()));
    return [...loaded.map(({ command }) => command), ...(await dataCommands())];
  },
};

/** Makes a command table that has only the given commands, for tests. */
export function tableOf(commands: readonly CliCommand[]): CommandTable {
  return {
    find: async (name) => commands.find((command) => command.name === name),
    all: async () => commands,
  };
}
