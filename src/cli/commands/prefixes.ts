import { linesText } from '../../base/texts.ts';
import { clusterPrefixes } from '../../client/members/prefix-report.ts';
import { ExitCode } from '../../nodejs/exit.ts';
import { harmless } from '../../nodejs/quoting.ts';
import { option } from '../../nodejs/settings/options.ts';
import { PREFIXES_MS_MAX, PREFIXES_ROWS_MAX } from '../../protocol/prefixes.ts';
import { checkNoArguments } from '../arguments/positionals.ts';
import type { CliCommand } from '../command.ts';
import { nodeOptions, nodesOf, withClient } from '../connect.ts';
import { jsonOption } from '../output/reply-format.ts';
import { prefixJson, prefixLines } from '../prefixes/render.ts';

export const command: CliCommand = {
  name: 'prefixes',
  group: 'cluster',
  summary: 'Shows which keys fill the memory, which grow, and who writes them.',
  usage: '[--seconds N] [--rows N] [--json]',
  description: [
    'The leader finds the patterns in the names of all keys, in all databases, and counts the keys',
    'five times. It serves its clients meanwhile. A * stands for ids and other parts that vary.',
    'Every key is in one row, and small groups are merged until the rows fit.',
    '  BYTES           as MEMORY USAGE and maxmemory count them',
    '  NO TTL          the keys that never expire',
    '  +BYTES, +KEYS   the change from the first count to the last one',
    'A row is growing if its bytes, or its keys or bytes without a TTL, rose and never fell.',
    'The user needs +prefixes and +status, and sees only the keys and databases that it may read.',
    '--json prints one object with node, seconds, hasAllKeys, hiddenDatabases, total and prefixes',
    '(database, pattern, isRest, largestKey, growth, writers). The total, each prefix and its growth have',
    'bytes, keys, bytesWithoutTtl and keysWithoutTtl. Growth also has isSteady, and each writer has',
    'user, name, address, gateway and writes. A figure that was not measured is null.',
  ],
  examples: ['dkvs prefixes', 'dkvs prefixes --seconds 0 --json', 'dkvs prefixes --rows 50'],
  options: [
    ...nodeOptions.map((spec) =>
      spec.name === 'timeout'
        ? option('timeout TIME', 'how much longer than --seconds the node may take', '5m')
        : spec,
    ),
    jsonOption,
    option('seconds N', 'how long to watch for growth and writers; 0 measures only sizes', '5'),
    option('rows N', 'the most rows, besides one for the remaining keys of each database', '20'),
  ],
  async run({ settings, positionals }, io) {
    checkNoArguments('prefixes', positionals);
    const isJson = settings.flag('json');
    const query = {
      durationMs: 1000 * settings.count('seconds', 0, PREFIXES_MS_MAX / 1000),
      rows: settings.count('rows', 1, PREFIXES_ROWS_MAX),
      timeoutMs: settings.duration('timeout', 1),
    };
    const report = await withClient(settings, io, (client) => {
      if (io.stderr.isTty && query.durationMs > 0)
        io.stderr.write(`Watching the keys for ${query.durationMs / 1000} s…\n`);
      return clusterPrefixes(client, nodesOf(settings), query);
    });
    if (report.doubt !== null) io.stderr.write(`${harmless(report.doubt)}\n`);
    io.stdout.write(linesText(isJson ? [prefixJson(report)] : prefixLines(io, report)));
    return ExitCode.Ok;
  },
};
