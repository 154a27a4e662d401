import { defineConnectionCommands, helpAbout, WORDS_MAX } from './connection-definition.ts';

const measuring = { flags: ['admin'], group: 'server', inOrder: true } as const;

/** Commands that measure the load on a node (service/load/). */
export const loadCommands = defineConnectionCommands([
  {
    ...measuring,
    name: 'hotkeys|get',
    examples: ['hotkeys get'],
    summary: 'Returns the keys that have taken the most time or bytes since HOTKEYS START.',
    syntax: 'HOTKEYS GET',
    remark:
      'As in Redis 8.6, but with only the keys that the user may read. Bytes are estimates, and times ' +
      'omit waits for disks and the network. The keys of `MGET`, `MSET` and scripts get their own bytes.',
  },
  { flags: [], group: 'server', ...helpAbout('hotkeys') },
  {
    ...measuring,
    name: 'hotkeys|reset',
    summary: 'Forgets the result of a stopped measurement.',
    syntax: 'HOTKEYS RESET',
  },
  {
    ...measuring,
    name: 'hotkeys|start',
    examples: ['hotkeys start metrics 2 cpu net duration 10'],
    arity: -2,
    // All hash slots, and the other options.
    argumentsMax: 16_400,
    summary: 'Starts to measure which keys cause the load on this node.',
    syntax:
      'HOTKEYS START METRICS count [CPU] [NET] [COUNT count] [DURATION seconds] [SAMPLE ratio] ' +
      '[SLOTS count slot [slot ...]]',
    remark:
      'As in Redis 8.6, but without `DURATION`, it stops after an hour. Keys that a script uses count, ' +
      'even if it has not declared them. The measurement stays at its node when the leader changes. ' +
      'A gateway sends `HOTKEYS` to the leader.',
  },
  {
    ...measuring,
    name: 'hotkeys|stop',
    summary: 'Stops the measurement, and keeps its result.',
    syntax: 'HOTKEYS STOP',
  },
  { flags: [], group: 'server', ...helpAbout('latency') },
  {
    ...measuring,
    name: 'latency|histogram',
    argumentsMax: WORDS_MAX,
    summary: 'Returns no histograms, because a node keeps none.',
    syntax: 'LATENCY HISTOGRAM [command [command ...]]',
    remark: 'As in Redis with `latency-tracking no`. `INFO commandstats` has the average times.',
  },
  {
    ...measuring,
    name: 'latency|latest',
    examples: ['latency latest'],
    summary: 'Returns when a command last blocked this node, and for how long.',
    syntax: 'LATENCY LATEST',
    remark: 'The only event is `command`. Its threshold is always 300 ms.',
  },
  {
    ...measuring,
    name: 'prefixes',
    flags: ['admin', 'blocking'],
    complexity: 'O(N) for N keys, in slices between other commands',
    summary: "Returns the size and growth of this node's keys, by database and prefix.",
    syntax: 'PREFIXES milliseconds rows',
    remark:
      'Returns a string of JSON for [`dkvs prefixes`](command-line.md#dkvs-prefixes), which has ' +
      'stable fields. It watches growth for this time, up to ten minutes; 0 measures only sizes. Has ' +
      'only the keys and databases that the user may read. A node runs two at a time.',
  },
  {
    ...measuring,
    name: 'top',
    flags: ['admin', 'blocking'],
    summary:
      'Measures for this time which programs, commands and keys cause the load on this node.',
    syntax: 'TOP milliseconds',
    remark:
      'Returns a string of JSON for [`dkvs top`](command-line.md#dkvs-top), which adds up all ' +
      'members and has stable fields. Has only the keys that the user may read. A node runs up to ' +
      'eight measurements, each for up to ten minutes, or until its connection closes.',
  },
]);
