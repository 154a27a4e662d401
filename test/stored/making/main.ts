import assert from 'node:assert/strict';
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Limits } from '../../../src/base/limits.ts';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import type { Rules } from '../../../src/kv/rules.ts';
import { Cluster } from '../../real/cluster.ts';
import { PLAIN } from '../../real/profile.ts';
import { type Command, Program } from '../../real/program.ts';
import { spawnDkvs } from '../../real/spawn-dkvs.ts';
import { buildRelease, importFromRelease, withLimits } from '../../real/upgrade-build.ts';
import { RELEASE_TABLE, type ReleaseRow } from '../../releases.ts';
import { ROOT } from '../../structure/sources.ts';
import { until } from '../../until.ts';
import { ARCHIVE, BACKUP, EXPORT, NODES, pack, pathOf } from '../fixture.ts';
import { askForAll } from './answers.ts';
import { type Round, writeData } from './data.ts';
import { LIBRARY_LEVEL, type Library, writeLibraryData } from './library-data.ts';
import { MEMORY_RULES, rulesBetween, WITNESSES } from './witnesses.ts';
import { Writer } from './writer.ts';

const MIB = 2 ** 20;
/** The files of the log are as short as values of 1 MiB permit. */
const SMALL: Partial<Limits> = {
  segmentBytes: 5 * MIB,
  batchBytesMax: 4 * MIB,
  entryBytesMax: 3 * MIB,
  valueBytesMax: MIB,
};
const LIMITS: Readonly<Record<Round, Partial<Limits>>> = {
  snapshot: { ...SMALL, snapshotLogBytesMin: 256 * 1024, snapshotLogFactor: 0 },
  log: { ...SMALL, snapshotWorkMin: Number.MAX_SAFE_INTEGER },
};

/** `npm run fixtures -- VERSION…`. @returns the exit code */
export async function makeFixtures(versions: readonly string[]): Promise<number> {
  const releases = RELEASE_TABLE.filter(({ version }) => versions.includes(version));
  if (releases.length === 0 || releases.length < versions.length) {
    process.stderr.write(
      'usage: npm run fixtures -- VERSION…, with versions of test/releases.ts\n',
    );
    return 2;
  }
  for (const release of releases) {
    const maker = new FixtureMaker(release, await buildRelease(release.commit));
    const bytes = await maker.make();
    writeFileSync(pathOf(release.version), bytes);
    process.stdout.write(`${pathOf(release.version)}: ${bytes.length} bytes\n`);
  }
  return 0;
}

/** Only programs of the release write the files, and only its nodes say what they contain. */
class FixtureMaker {
  private readonly release: ReleaseRow;
  private readonly dkvs: Command;
  private readonly shas = new Set<string>();
  private cluster!: Cluster;
  private round: Round = 'snapshot';

  constructor(release: ReleaseRow, dkvs: Command) {
    this.release = release;
    this.dkvs = dkvs;
  }

  async make(): Promise<Buffer> {
    const program = () => withLimits(this.dkvs, LIMITS[this.round]);
    const fillsMemory = this.rules.some((rule) => MEMORY_RULES.includes(rule));
    const flags = () => (fillsMemory ? ['--memory-limit=128mb'] : []);
    const cluster = await Cluster.start({ profile: PLAIN, program, flags });
    this.cluster = cluster;
    try {
      await this.writeRound();
      await this.untilSnapshots();
      await cluster.stopAll();

      this.round = 'log';
      await cluster.startAll();
      await this.whileArchiving(async () => {
        await this.writeRound();
        await this.writeWitnesses();
      });
      await cluster.caughtUp();
      // Some releases make the node take a snapshot for this. The other two keep their logs.
      await this.run('backup', this.pathOf(BACKUP), '--node=n3', this.connect);
      await this.run('export', this.pathOf(EXPORT), '--node=n3', this.connect);
      await cluster.caughtUp();
      await cluster.killAll();
      const files = this.storedFiles();

      this.say('answers');
      await cluster.startAll();
      await cluster.caughtUp();
      return pack(await this.atLeader((writer) => askForAll(writer, [...this.shas])), files);
    } finally {
      await cluster.close();
    }
  }

  private async writeRound(): Promise<void> {
    const { commit, level } = this.release;
    this.say(`data for the ${this.round}`);
    await this.atLeader((writer) => writeData(writer, this.round));
    if (level < LIBRARY_LEVEL) return;
    const library = await importFromRelease<Library>(commit, ['api/index.ts']);
    await writeLibraryData(library, this.cluster.addresses, this.round);
  }

  /** Writes until every node has a snapshot with all that is written now. */
  private async untilSnapshots(): Promise<void> {
    const { cluster } = this;
    const { lastIndex } = await cluster.runningStatus(await cluster.leader());
    const hasSnapshot = (node: string) =>
      readdirSync(cluster.dataDirectory(node)).some(
        (file) => Number(/^snapshot-(\d+)$/.exec(file)?.[1]) >= lastIndex,
      );
    await this.atLeader((writer) =>
      until(
        async () => {
          await writer.run(['DELIFEQ', 'missing', 'x'.repeat(32 * 1024)]);
          return NODES.every(hasSnapshot);
        },
        () => 'a snapshot at each node',
      ),
    );
  }

  /** The rules that came with this release's feature level, or with the next one. */
  private get rules(): (keyof Rules)[] {
    const { level } = this.release;
    const levels = RELEASE_TABLE.map((row): number => row.level);
    const previous = levels.findLast((other) => other < level) ?? level;
    const next = levels.find((other) => other > level) ?? FEATURE_LEVEL;
    return [...new Set([...rulesBetween(previous, level), ...rulesBetween(level, next)])];
  }

  private async writeWitnesses(): Promise<void> {
    await this.atLeader(async (writer) => {
      for (const rule of this.rules) {
        this.say(`the witness of ${rule}`);
        await WITNESSES[rule]?.(writer, `rule:${rule}`);
      }
    });
  }

  private async whileArchiving(write: () => Promise<void>): Promise<void> {
    if (this.release.archive === null) return await write();
    const { cluster } = this;
    const archive = this.pathOf(ARCHIVE);
    const archiver = new Program([...this.dkvs, 'backup', '--follow', archive, this.connect]);
    try {
      await archiver.prints(/is up to date/);
      await write();
      const { commitIndex } = await cluster.runningStatus(await cluster.leader());
      const inspect = () => this.run('snapshot', 'inspect', archive, '--json');
      await until(
        async () => JSON.parse(await inspect()).spans.at(-1).last >= commitIndex,
        () => `entry ${commitIndex} in the archive`,
      );
      assert.equal(await archiver.end('SIGTERM'), 0);
    } finally {
      await archiver.end('SIGKILL');
    }
  }

  /** All files but locks, which name a process of this machine, and the empty spare of each log. */
  private storedFiles(): Map<string, Buffer> {
    const { directory } = this.cluster;
    const files = new Map<string, Buffer>();
    for (const path of readdirSync(directory, { recursive: true, encoding: 'utf8' }).sort()) {
      if (/(^|\/)(\.?lock|wal-next)/.test(path) || !statSync(this.pathOf(path)).isFile()) continue;
      const bytes = readFileSync(this.pathOf(path));
      for (const local of [directory, ROOT])
        assert.ok(!bytes.includes(local), `${path} has ${local}`);
      files.set(path, bytes);
    }
    return files;
  }

  private async atLeader<T>(use: (writer: Writer) => Promise<T>): Promise<T> {
    const { cluster } = this;
    const writer = new Writer(
      cluster.atNode(await cluster.leader()),
      this.release.level,
      this.shas,
    );
    return await use(writer).finally(() => writer.close());
  }

  private async run(...args: string[]): Promise<string> {
    return (await spawnDkvs(args, { program: this.dkvs, expectedCode: 0 })).out;
  }

  private say(step: string): void {
    process.stderr.write(`${this.release.version}: ${step}\n`);
  }

  private get connect(): string {
    return `--connect=${this.cluster.addresses.join()}`;
  }

  private pathOf(name: string): string {
    return join(this.cluster.directory, name);
  }
}
