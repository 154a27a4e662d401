import { announce } from './deployment.ts';
import { installPrograms, Load, type LoadName, type Tally } from './load.ts';
import type { Machine } from './machines.ts';

/** What the manual admits for each kind of step. Only Sidekiq's worker can lose a job that it fetches. */
const ALLOWED = {
  'only a delay': { mayFail: false, mayDouble: false, mayLose: (_: LoadName) => false },
  planned: { mayFail: true, mayDouble: false, mayLose: (_: LoadName) => false },
  'cuts connections': {
    mayFail: true,
    mayDouble: true,
    mayLose: (name: LoadName) => name === 'Sidekiq',
  },
  disaster: { mayFail: true, mayDouble: true, mayLose: (_: LoadName) => true },
};

/** The programs of the application machine, and what each step does to their writes. */
export class Traffic {
  private loads: readonly Load[] = [];

  /** Tries some clients, and leaves the others running. @param settingOf as `PLAIN_SETTINGS` */
  async start(machine: Machine, settingOf: (name: LoadName) => string): Promise<void> {
    installPrograms(machine);
    const start = (name: LoadName) => new Load(name, machine, settingOf(name));
    for (const name of ['node-redis', 'Celery', 'RQ'] as const) {
      const load = start(name);
      await load.continues();
      await load.stop();
    }
    this.loads = (['ioredis', 'redis-py', 'BullMQ', 'Sidekiq'] as const).map(start);
  }

  async stop(): Promise<void> {
    await Promise.all(this.loads.map((load) => load.stop()));
  }

  async continues(): Promise<void> {
    await Promise.all(this.loads.map((load) => load.continues()));
  }

  /** Acts, and checks the writes since the last step. @returns the tally of each program */
  async step(
    title: string,
    kind: keyof typeof ALLOWED,
    act: () => Promise<unknown>,
  ): Promise<readonly Tally[]> {
    announce(title);
    await act();
    const { mayDouble, mayFail, mayLose } = ALLOWED[kind];
    const check = async (load: Load) => {
      const tally = await load.tally(!mayLose(load.name));
      const line = `${load.name}: ${JSON.stringify(tally)}`;
      console.log(`  ${line}`);
      const isAllowed =
        (tally.lost === 0 || mayLose(load.name)) &&
        (tally.doubled === 0 || mayDouble) &&
        (tally.failed + tally.disconnects === 0 || mayFail);
      if (!isAllowed) {
        // The test fails, but only after its other steps, because a run takes minutes.
        console.error(`NOT ALLOWED in ${title}: ${line}\n${load.outputs}`);
        process.exitCode = 1;
      }
      return tally;
    };
    return await Promise.all(this.loads.map(check));
  }
}
