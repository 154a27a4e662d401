import { BackupError } from '../../backup/error.ts';
import { UNMONITORED } from '../../backup/monitor.ts';
import { END, type Point } from '../../backup/replay/point.ts';
import { replay } from '../../backup/replay/replay.ts';
import { ArchiveSource } from '../../backup/sources/archive-source.ts';
import { backupSource } from '../../backup/sources/backup-source.ts';
import type { HistorySource } from '../../backup/sources/history-source.ts';
import { lastOf } from '../../backup/sources/joined-source.ts';
import type { DataDirectory } from '../../backup/sources/stopped-members.ts';
import { readStoredData, type StoredSources } from '../../backup/sources/stored-data.ts';
import { type Index, index } from '../../base/log/ids.ts';
import { Violation } from '../observer.ts';
import type { World } from '../world.ts';
import { BackupHost, diskOf } from './backup-host.ts';
import type { Disaster, Disasters } from './disasters.ts';

const directoriesOf = ({ disks }: Disaster): readonly DataDirectory[] =>
  [...disks].map(([directory, files]) => ({ directory, disk: diskOf(files) }));

const read = (sources: Partial<StoredSources>) =>
  readStoredData({ directories: [], archives: [], backups: [], ...sources }, 'use', UNMONITORED);

/**
 * Ends a run with the code of `dkvs recover`, and compares its results with the states that the cluster
 * really had: from the disks of each disaster, from a backup and an archive, and from them together.
 */
export class RecoveryDrill {
  private readonly world: World;
  private readonly disasters: Disasters;

  constructor(world: World, disasters: Disasters) {
    this.world = world;
    this.disasters = disasters;
  }

  /** @throws Violation */
  async run(): Promise<void> {
    const { disasters, world } = this;
    for (const disaster of disasters.all) {
      const what = `the disks of ${[...disaster.disks.keys()].join(', ')} at ${Math.floor(disaster.atMs)} ms`;
      await check('B1', what, () => this.fromMajority(disaster));
    }
    // After unlimited damage, the cluster may never serve again.
    if (world.plan.anythingGoes) return;
    world.continueWith(disasters);
    const { archive, backup } = await check('B2', 'a backup and an archive', () =>
      this.fromCopies(),
    );
    for (const disaster of disasters.all) {
      const directories = directoriesOf(disaster).slice(0, 1);
      const what = `an archive with the disk of ${directories[0]!.directory} at ${Math.floor(disaster.atMs)} ms`;
      await check('B3', what, () =>
        this.fromAll({ directories, archives: [archive], backups: [backup] }),
      );
    }
  }

  private async fromMajority(disaster: Disaster): Promise<void> {
    const { coverage } = this.world;
    const { choice, members, source } = await read({ directories: directoriesOf(disaster) });
    await this.compare(source, disaster.acknowledged);
    coverage.count('recovered from a majority of the disks');
    if (members.some(({ log }) => log.lastIndex > choice!.member.log.lastIndex))
      coverage.count('recovered beside a longer log of an older term');
  }

  private async fromCopies(): Promise<{
    readonly archive: HistorySource;
    readonly backup: HistorySource;
  }> {
    const { disasters, world } = this;
    const { random } = disasters;
    const host = new BackupHost(world, random);
    await host.archive(disasters.acknowledged, random);
    await host.write();
    const beforeBackup = disasters.acknowledged;
    const backup = await backupSource(await host.backUp());
    await this.compare(backup, beforeBackup, END);
    await host.write();
    const { acknowledged } = disasters;
    const archive = new ArchiveSource(await host.archive(acknowledged, random));
    await this.compare(archive, acknowledged, END);
    world.coverage.count('recovered from an archive');
    return { archive, backup };
  }

  private async fromAll(sources: StoredSources): Promise<void> {
    const { source } = await read(sources);
    await this.compare(source, lastOf(sources.archives[0]!), END);
    // An entry that the survivor had, but that was never committed, would be in the first span.
    const { starts, last } = source.spans[0]!;
    const first = Math.max(1, starts[0]!.index);
    if (source.spans.length > 1 && last > 0) await this.compare(source, last);
    else if (last > 0)
      await this.compare(source, index(first + this.disasters.random.below(last - first + 1)));
  }

  /** Checks that a replay gets at least to an entry, and ends with a state that the cluster had. */
  private async compare(
    source: HistorySource,
    least: Index,
    until: Point = { kind: 'index', index: least },
  ): Promise<void> {
    const { limits, plan } = this.world;
    const featureLevel = plan.builds.to;
    const { last, machine } = await replay(source, { until, limits, featureLevel });
    if (last.index < least)
      throw new BackupError(`${source.name} ends with entry ${last.index}, not ${least}`);
    if (machine.hash() === this.disasters.hashes.get(last.index)) return;
    throw new BackupError(
      `${source.name} gives another state after entry ${last.index} than the cluster had`,
    );
  }
}

async function check<T>(invariant: string, what: string, recover: () => Promise<T>): Promise<T> {
  try {
    return await recover();
  } catch (error) {
    if (!(error instanceof BackupError)) throw error;
    throw new Violation(invariant, `recovery from ${what}: ${error.message}`);
  }
}
