import { flag, option } from '../../nodejs/settings/options.ts';
import { checkNoArguments } from '../arguments/positionals.ts';
import type { CliCommand } from '../command.ts';
import { clusterMode, clusterOptions } from '../sim/clusters.ts';
import { checkCoreSettings, coreMode } from '../sim/cores.ts';
import { checkExploreSettings, exploreOptions, runSearches } from '../sim/explore.ts';
import { prepareForRuns } from '../sim/fast-runs.ts';
import { runSeeds } from '../sim/seeds.ts';

export const command: CliCommand = {
  name: 'sim',
  group: 'tools',
  summary: 'Tests whole clusters under simulated faults.',
  usage:
    '[--core | --explore] [--seed N | --seeds A..B | --minutes M] [--seconds S] [--nodes N] [--trace]',
  description: [
    'Runs real replicas, connections, codecs and clients in one process, on a simulated disk, network',
    'and clock. The seed determines the faults: crashes, power failures, partitions, slow links, wrong',
    'clocks, bad disks. Every step is checked. At the end the faults stop, and the cluster must serve',
    'again. The same seed gives the same run, with the same hash, on every machine.',
    'The exit code is 0 if every check passes, 10 if something forbidden happened, 11 if something',
    'required did not happen, 12 if the code crashed, and 13 if a set of seeds did not cover every',
    'required situation. A failure is printed with the events before it and a smaller run that fails too.',
    'With --core, only the consensus cores run, 2000 steps per seed, while messages are lost, duplicated',
    'and reordered.',
    'With --explore, the cores go through every order of messages, timers, syncs and crashes within small',
    'bounds. A violation is printed with the shortest trace that leads to it.',
  ],
  examples: [
    'dkvs sim --seed 7',
    'dkvs sim --seed 7 --trace',
    'dkvs sim --seeds 1..1000',
    'dkvs sim --core --minutes 5',
    'dkvs sim --explore --profile figure-8',
  ],
  options: [
    option('seed N', 'run this seed (default: a random one)'),
    option('seeds A..B', 'run all of these seeds, in parallel'),
    option('minutes M', 'run new seeds for this long'),
    flag('core', 'test only the consensus cores'),
    ...exploreOptions,
    ...clusterOptions,
    flag('trace', 'print every event of the run'),
    option('threads N', 'number of threads (default: one per processor core)'),
  ],
  async run({ positionals, settings }, io) {
    checkExploreSettings(settings, command.options);
    if (settings.flag('explore')) {
      checkNoArguments('sim --explore', positionals);
      return await runSearches(settings, io);
    }
    prepareForRuns();
    if (!settings.flag('core')) return await runSeeds(clusterMode(settings), settings, io);
    checkCoreSettings(settings);
    return await runSeeds(coreMode, settings, io);
  },
};
