import type { Machine } from './machines.ts';
import { untilSlowly } from './until-slowly.ts';

export const property = async (machine: Machine, unit: string, name: string): Promise<string> =>
  (await machine.run(`systemctl show --value -p ${name} ${unit}`)).trim();

/** Waits for a match in the messages that a unit logs from now on. Call it before the cause. */
export async function watchJournal(machine: Machine, unit: string) {
  const read = () => machine.run(`journalctl --all --output cat --unit ${unit}`);
  const { length } = await read();
  return async (text: RegExp): Promise<string> => {
    let found: string | undefined;
    await untilSlowly(
      async () => {
        found = text.exec((await read()).slice(length))?.[0];
        return found !== undefined;
      },
      () => `${text} from ${unit}`,
    );
    return found!;
  };
}
