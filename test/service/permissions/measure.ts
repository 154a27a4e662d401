import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { keyPlaces } from '../../../src/kv/commands/command-info.ts';
import { type CommandSpec, commands } from '../../../src/protocol/commands/command-table.ts';
import { PermissionsCluster, type Role, roles } from './cluster.ts';
import { examples } from './examples.ts';
import { measureOthers } from './other-entrances.ts';
import { type Row, type Verdict, verdictOf } from './verdict.ts';

/** How a command can be sent within others. */
interface Entrance {
  readonly title: string;
  lines(line: string, session: string): readonly string[];
  /** Whether the command can be sent so, by the reply to an administrator. */
  isPossible(reply: string): boolean;
}

const entrances: readonly Entrance[] = [
  {
    title: 'MULTI',
    lines: (line) => ['MULTI', line, 'EXEC'],
    isPossible: (reply) => /QUEUED\n\[/.test(reply) && !reply.includes("isn't allowed for"),
  },
  {
    title: 'TRANSACTION',
    lines: (line) => [`TRANSACTION ${line.split(' ').length} ${line}`],
    isPossible: (reply) => reply.startsWith('['),
  },
  {
    title: 'script',
    lines: (line) => [`EVAL return(redis.pcall(unpack(ARGV))) 0 ${line}`],
    isPossible: (reply) => !/(not allowed|command called) from script/.test(reply),
  },
  {
    title: 'ONCE',
    lines: (line, session) => [`ONCE ${session} ${line}`],
    isPossible: (reply) => !/ONCE can't run|without MULTI/.test(reply),
  },
  {
    title: 'EXPLAIN',
    lines: (line) => [`EXPLAIN ${line}`],
    isPossible: (reply) => reply.startsWith('${'),
  },
  {
    title: 'READS',
    lines: (line) => [`READS LOG ${line}`],
    isPossible: (reply) => !reply.includes('READS can only run'),
  },
];

/** The first example of the definition, with keys that begin with `app:`. */
function exampleOf({ name, keys, examples: [example] }: CommandSpec): string {
  const words = example?.split(' ') ?? [];
  const places = keyPlaces(keys, words.map(bytesOf));
  if (places.length === 0) throw new Error(`test/service/permissions/examples.ts lacks ${name}`);
  for (const at of places) words[at] = `app:${words[at]}`;
  return [words[0]!.toUpperCase(), ...words.slice(1)].join(' ');
}

const administrator = roles.length - 1;

/** Runs every example as every role, through every entrance. */
export function measure(): readonly Row[] {
  const lines = commands.flatMap((spec) => examples[spec.name] ?? exampleOf(spec));
  const clusters = [new PermissionsCluster(0), new PermissionsCluster(1)] as const;
  const verdicts = verdictsOn(clusters, lines);
  const within = new Within(clusters[0]);
  const rows = lines.map((line, at): Row => {
    const entrances = within.entrancesOf(line, verdicts[at]!);
    return { title: `\`${line}\``, entrances, verdicts: verdicts[at]! };
  });
  return [...rows, ...measureOthers(clusters[0])];
}

type Verdicts = Row['verdicts'];

/** The example, and the same about the data of others. */
const placesOf = (line: string): readonly string[] =>
  line.includes('app:') ? [line, line.replaceAll('app:', 'zoo:')] : [line];

/**
 * Sends lines as they are to clusters that differ only in the data of others. If the replies to a limited
 * user differ, it has learned something about that data.
 */
function verdictsOn(
  clusters: readonly PermissionsCluster[],
  lines: readonly string[],
): readonly Verdicts[] {
  const repliesTo = (role: Role, place: string): readonly string[] =>
    clusters.map((cluster) => {
      cluster.reset();
      return withoutCounters(cluster.replyTo(role, [place]));
    });
  // The administrator comes last, because its commands have other effects in the other cluster.
  const replies = roles.map((role) =>
    lines.map((line) => placesOf(line).map((place) => repliesTo(role, place))),
  );
  const verdictOn = (at: number, line: number, place: number): Verdict => {
    const [reply, other] = replies[at]![line]![place]!;
    const verdict = verdictOf(reply!);
    if (verdict !== 'yes' || at === administrator) return verdict;
    if (reply !== other) {
      throw new Error(
        `${lines[line]} tells the ${roles[at]!.title} about others:\n${reply}\n${other}`,
      );
    }
    const [seen, seenThere] = replies[administrator]![line]![place]!;
    return seen === seenThere ? 'yes' : 'filtered';
  };
  return lines.map((text, line) =>
    roles.map((_, at) => placesOf(text).map((_, place) => verdictOn(at, line, place))),
  );
}

/** Without times, revisions, sessions, and the numbers of connections. */
const withoutCounters = (reply: string): string =>
  reply.replaceAll(
    /(?<=^\$)[0-9a-f]{32}$|(client)?\d{3,}|\d+\.\d+|(?<=(_ms|obl|net-out|lag)=|\$log :|_seconds:)\d+/g,
    'N',
  );

/** Sends lines within other commands, and through a follower. */
class Within {
  private readonly cluster: PermissionsCluster;
  private readonly sessions: readonly string[];
  private sequence = 0;

  constructor(cluster: PermissionsCluster) {
    this.cluster = cluster;
    this.sessions = roles.map((role) => {
      const reply = cluster.replyTo(role, ['ONCE OPEN']);
      return role.user === null ? '0'.repeat(32) : reply.slice(1);
    });
  }

  /** @returns the entrances through which the line can be sent. Each must decide as for a plain one. */
  entrancesOf(line: string, verdicts: Verdicts): readonly string[] {
    const { cluster } = this;
    const check = (title: string, send: (at: number, place: string) => string) => {
      for (const [at, role] of roles.entries()) {
        for (const [i, place] of placesOf(line).entries()) {
          const plain = verdicts[at]![i]!;
          const isFree = title !== 'follower' && role.user === null;
          const expected = isFree ? 'NOAUTH' : plain === 'filtered' ? 'yes' : plain;
          const verdict = verdictOf(send(at, place));
          if (verdict === expected) continue;
          throw new Error(`${place} of the ${role.title}: ${expected}, but ${verdict} in ${title}`);
        }
      }
    };
    const follower = cluster.world.followers[0]!;
    check('follower', (at, place) => cluster.replyTo(roles[at]!, [place], follower));
    const possible = entrances.filter(({ lines, isPossible }) =>
      isPossible(this.through(lines, administrator, line)),
    );
    for (const { lines, title } of possible) {
      check(title, (at, place) => this.through(lines, at, place));
    }
    return possible.map(({ title }) => title);
  }

  private through(lines: Entrance['lines'], role: number, line: string): string {
    const session = `${this.sessions[role]} ${++this.sequence}`;
    return this.cluster.replyTo(roles[role]!, lines(line, session));
  }
}
