import { defineConnectionCommands, helpAbout } from './connection-definition.ts';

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
      'omit waits for disks and the network.',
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
