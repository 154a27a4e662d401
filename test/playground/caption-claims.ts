import assert from 'node:assert/strict';
import type { Player } from '../../src/playground/player.ts';
import { Moment } from './moment.ts';

/** What must hold of the trace for a caption to be true. It gets the words at the `#` of its pattern. */
type Claim = (
  m: Moment,
  a: string,
  b: string,
  c: string,
  d: string,
  e: string,
) => readonly boolean[];

const same = (a: readonly unknown[], b: readonly unknown[]) =>
  `${a.toSorted()}` === `${b.toSorted()}`;
const logOf = (m: Moment, name: string) =>
  m.node(name).entries.map((one) => `${one.index} ${one.term}`);
const isDown = (m: Moment, name: string, view = m.now) =>
  m.node(name, view).condition === 'stopped';
const ELECTION_TIMEOUT_MIN_MS = 500;

/** By a pattern of each caption, in which `#` stands for a word and `…` for any text. */
const CLAIMS: Readonly<Record<string, Claim>> = {
  '# leads. Send a command': (m, a) => [m.leads(a)],

  'Three nodes have just started as followers': (m) => [
    m.now.nodes.length === 3,
    m.now.nodes.every(({ role, timer }) => role === 'follower' && timer!.leftMs > 0),
  ],
  'The timer of # has run out first': (m, a) => [
    m.entered(null, 'precandidate').length === 1,
    Math.abs(m.before.atMs + m.node(a, m.before).timer!.leftMs - m.now.atMs) < 2,
    m.sent(a, 'PreVote').length === 2,
  ],
  'A majority would. So # begins term #,': (m, a, term) => [
    m.received(a, 'PreVoteResponse').some(({ fields }) => fields['voteGranted'] === true),
    m.node(a).term === +term && m.node(a).votedFor === a,
    m.sent(a, 'RequestVote', m.next).length === 2,
  ],
  '# has two of three votes': (m, a) => [m.leads(a), m.votersOf(a).length === 1],
  '# sends heartbeats': (m, a) => [
    m.sent(a, 'AppendEntries').some(({ isNotable }) => !isNotable),
    m.entered(null, 'precandidate').length === 0,
  ],

  'A client sends SET x 1. … leader, #.': (m, a) => [m.leads(a), m.call('SET x 1').answer === null],
  '# appends the command to its log as entry #.': (m, a, at) => [
    m.entry(a, at)!.text === 'x=1' && m.entry(a, at)!.stage === 'memory',
    m.sent(a, 'AppendEntries').filter(({ text }) => text.endsWith('x=1')).length === 2,
  ],
  '# has the entry only in memory': (m, a) => [
    m.node(a).entries.at(-1)!.stage === 'memory',
    m
      .sent(a, 'AppendEntriesResponse')
      .every(({ fields }) => +fields['matchIndex']! < m.node(a).appended),
  ],
  '# now knows that two of three disks have entry #,': (m, a, at) => [
    m.node(a).followers.filter(({ matchIndex }) => matchIndex >= +at).length === 1,
    m.node(a).onDisk >= +at && m.node(a).committed === +at && m.leads(a, m.entry(a, at)!.term),
  ],
  'The client has its "OK". … entry # is committed': (m, at) => [
    m.call('SET x 1').answer === 'OK',
    m.now.nodes.every(({ applied }) => applied === +at),
  ],

  '# leads, and has committed x = 1': (m, a) => [
    m.leads(a),
    m.call('SET').answer === 'OK',
    m.willEnter(a, 'down'),
  ],
  '# sees that its connections to # are closed. … campaigns # ms after': (m, a, old, ms) => [
    Math.round(m.entered(a, 'precandidate')[0]! - m.entered(old, 'down')[0]!) === +ms,
    m.now.atMs - m.before.atMs < m.node(a, m.before).timer!.leftMs,
    m.call('INCR x').answer === null,
  ],
  '# leads term #. A node votes only': (m, a, term) => [
    m.leads(a, term),
    m.node(a).entries.some(({ text }) => text === 'x=1'),
  ],
  "The client's library has found #, … (integer) 2. Now # starts": (m, a, old) => [
    m.leads(a) && m.call('INCR x').answer === '(integer) 2',
    m.willEnter(old, 'follower'),
  ],
  '# is back as a follower. # has sent it': (m, a, b) => [
    m.node(a).leader === b,
    same(logOf(m, a), logOf(m, b)),
  ],

  '# leads five nodes': (m, a) => [m.leads(a), m.now.nodes.length === 5, m.willEnter(a, 'down')],
  '# and # have both become candidates in term #,': (m, a, b, term) =>
    [a, b].flatMap((one) => [
      m.node(one).role === 'candidate' &&
        m.node(one).term === +term &&
        m.node(one).votedFor === one,
      m.sent(one, 'RequestVote', m.next).filter(({ delivery }) => delivery !== 'delivered')
        .length === 1,
    ]),
  '# has voted for #, and # for #: two votes each': (m, a, b, c, d) => [
    same(m.votersOf(b), [a]) && same(m.votersOf(d), [c]),
    m.next.nodes.every(({ role }) => role !== 'leader'),
  ],
  'Every node has drawn a new random timeout. The timer of # runs out first': (m, a) => [
    m.entered(null, 'precandidate').length === 1,
    Math.abs(m.before.atMs + m.node(a, m.before).timer!.leftMs - m.now.atMs) < 2,
  ],
  '# has no rival, and wins term #.': (m, a, term) => [
    m.leads(a, term),
    m.entered(null, 'candidate').length === 1,
  ],

  '# leads, but is cut off. It appends two writes as entries # and #,': (m, a, one, two) => [
    m.leads(a) && m.node(a).isCutOff && m.willEnter(a, 'down'),
    same(m.holders(a, one), [a]) && same(m.holders(a, two), [a]) && m.node(a).committed < +one,
  ],
  '# leads term #, and has committed other entries … Now # starts': (m, a, term, old) => [
    m.leads(a, term) && m.node(a).committed >= m.node(old).appended,
    m
      .node(old)
      .entries.slice(-2)
      .every(({ index, term }) => m.entry(a, index)!.term !== term),
  ],
  'Each AppendEntries names … # has no entry # of that term': (m, a, at) => [
    m.received(a, 'AppendEntries').some(({ fields }) => {
      return fields['prevLogIndex'] === +at && fields['prevLogTerm'] !== m.entry(a, at)?.term;
    }),
    m.sent(a, 'AppendEntriesResponse').at(-1)!.fields['success'] === false,
  ],
  '# has lowered nextIndex, and tried again after entry #. … # deletes its two': (
    m,
    a,
    at,
    old,
  ) => [
    m.received(old, 'AppendEntries').at(-1)!.fields['prevLogIndex'] === +at,
    m.node(old, m.before).appended === +at + 2 && same(logOf(m, a), logOf(m, old)),
  ],
  'All three logs are equal again': (m) => [
    m.now.nodes.every(({ name }) => same(logOf(m, name), logOf(m, 'n1'))),
    m.call('SET a').outcome !== 'reply' && m.call('SET b').outcome !== 'reply',
  ],

  '# leads, and x is "old"': (m, a) => [
    m.leads(a) && m.call('SET x old').answer === 'OK',
    m.node(a, m.next).isCutOff && m.node(a, m.next).condition === 'frozen',
  ],
  'The heartbeats have stopped, so the election timer of # has': (m, a) => [
    m.node(a).role === 'precandidate',
    m
      .received(a, 'AppendEntries')
      .every(({ endedAtMs }) => m.now.atMs - endedAtMs! >= ELECTION_TIMEOUT_MIN_MS),
  ],
  '# leads term #, and has set x to "new". But a client sends GET x to #,': (m, a, term, old) => [
    m.leads(a, term) && m.leads(old),
    m.call('SET x new').answer === 'OK' && m.call('GET x').answer === null,
  ],
  'Before it answers a read, # asks': (m, a) => [
    m.sent(a, 'ReadRound').length > 0 &&
      m.sent(a, 'ReadRound').every(({ end }) => end !== 'arrived'),
    m.node(a).role === 'follower' && m.node(a).term === m.node(a, m.before).term,
    m.call('GET x').answer === null,
  ],
  'The client\'s library has turned to #, and got the right answer: "new"': (m, a) => [
    m.leads(a) && m.received(a, 'ReadRoundResponse').length > 0,
    m.call('GET x').answer === '"new"',
  ],
  '# has answered "old", although': (m) => [
    m.call('GET x').answer === '"old"',
    m.call('SET x new').answeredAtMs! <= m.call('GET x').askedAtMs,
  ],

  'These disks are slow. # leads': (m, a) => [m.leads(a), m.willEnter(a, 'down')],
  '# has voted for #, which leads term #. At this moment': (m, a, b, term) => [
    m.leads(b, term) && same(m.votersOf(b), [a]),
    m.node(b).isCutOff && m.willEnter(a, 'down'),
  ],
  '# and # are back, … has found its vote for term #': (m, a, b, term) => [
    !isDown(m, b) && m.node(a).term === +term,
    m.node(a).votedFor === m.node(a, m.before).votedFor,
  ],
  '# and # are back, … had not reached its disk, so it is back in term #.': (m, a, b, term) => [
    !isDown(m, b) && m.node(a).term === +term && +term < m.node(a, m.before).term,
  ],
  "# can't vote in term # again. So # has had to win a later term, #.": (m, _, term, b, later) => [
    m.leads(b, later) && +later > +term,
  ],
  '# has voted a second time. Both # and # have won term #.': (m, a, b, c, term) => [
    m.leads(c, term) && m.node(a).votedFor === c,
    m.node(b, m.before).role === 'leader' && m.node(b, m.before).term === +term,
  ],

  'These disks are slow. # is about to get a long write': (m, a) => [
    m.leads(a),
    m.willEnter(a, 'down'),
  ],
  '# has found only parts of entry # on its disk': (m, a, at) => [
    m.node(a).appended === +at - 1 && m.node(a).tornBytes > 0,
    m.call('SET y', m.next).outcome === 'unknown',
  ],
  'A client is told "OK" for SET x 2': (m) => [
    m.call('SET x 2').answer === 'OK',
    m.now.nodes.every(({ name }) => m.willEnter(name, 'down')),
  ],
  'After the restart, x is still 2': (m) => [
    m.call('GET x').answer === '"2"',
    m.before.nodes.filter(({ entries }) =>
      entries.some(({ stage, text }) => text === 'x=2' && stage !== 'memory'),
    ).length >= 2,
  ],
  'After the restart, x is "1", although': (m) => [m.call('GET x').answer === '"1"'],

  "# leads. A client's write, entry #, reaches only #.": (m, a, at, b) => [
    m.leads(a) && same(m.holders(a, at), [a, b]) && m.entry(a, at)!.text === 'x=1',
    m.node(a, m.next).condition === 'frozen',
  ],
  '# wins term # with the votes of # and #. It appends another entry #,': (
    m,
    a,
    term,
    b,
    c,
    at,
  ) => [
    m.leads(a, term) && same(m.votersOf(a), [b, c]),
    m.entry(a, at)!.term === +term && m.willEnter(a, 'down'),
    m.next.nodes.filter(({ name }) => m.entry(name, at, m.next)?.term === +term).length === 1,
  ],
  '# is back, and leads term #. Next it copies its old entry # to #.': (m, a, term, at, b) => [
    m.leads(a, term) && m.entry(a, at)!.term < +term,
    m.entry(b, at) === undefined && m.entry(b, at, m.next)!.term === m.entry(a, at)!.term,
    m.call('SET x').answer === null,
  ],
  'No. Three of five nodes have it, but # counts': (m, a) => [
    m.holders(a, m.node(a).appended - 1).length === 3,
    m.node(a).committed < m.node(a).appended - 1 && m.willEnter(a, 'down'),
    m.call('SET x').answer === null,
  ],
  'Three of five nodes have it. # counts the copies, commits entry #, and tells the client OK.': (
    m,
    a,
    at,
  ) => [
    m.holders(a, at).length === 3 && m.node(a).committed === +at,
    m.call('SET x').answer === 'OK' && m.willEnter(a, 'down'),
  ],
  '# wins, because … replaces entry #. The write is gone, #': (m, a, at, word) => [
    m.leads(a) && m.holders(a, at).length === 4 && m.node(a).committed >= +at,
    m.node(a).entries.every(({ text }) => text !== 'x=1') && m.node(a).keys === 0,
    m.before.nodes.some(({ committed }) => committed >= +at) === (word === 'although'),
    m.call('SET x').outcome === (word === 'although' ? 'reply' : 'unknown'),
  ],

  '# leads term #. Now # is cut off for four seconds': (m, a, term, b) => [
    m.leads(a, term) && m.node(b, m.next).isCutOff,
    Math.round((m.next.atMs - m.now.atMs) / 1000) === 4,
  ],
  '# hears no leader, so its timer runs out again … stays in term #.': (m, a, term) => [
    m.entered(a, 'precandidate').length > 2 && m.entered(a, 'candidate').length === 0,
    m.node(a).term === +term,
  ],
  '# hears no leader, and begins one election … reached term #.': (m, a, term) => [
    m.entered(a, 'candidate').length > 2 && m.node(a).term === +term,
  ],
  '# is back, and follows # again. The term is still #,': (m, a, b, term) => [
    m.node(a).leader === b && m.leads(b, term) && m.entered(null, 'candidate').length === 0,
  ],
  '# is back with its later term, and # has had to step down': (m, a, b) => [
    m.node(b).role !== 'leader' && m.node(b).term >= m.node(a, m.before).term,
  ],

  'All logs end at entry #. Now # is killed': (m, at, a) => [
    m.now.nodes.every(({ appended }) => appended === +at) && isDown(m, a, m.next),
  ],
  "A log can't grow for ever. # has saved … up to entry #. Now # starts": (m, a, at, b) => [
    m.node(a).first === +at + 1 && m.willEnter(b, 'follower'),
  ],
  '# needs entry #, which # no longer has': (m, a, at, b) => [
    m.node(a).appended === +at - 1 && m.node(b).first > +at,
    m.sent(b, 'InstallSnapshot', m.next).filter(({ fields }) => fields['data'] !== '0 bytes')
      .length > 1,
  ],
  '# has replaced its data and its log … after entry #.': (m, a, at) => [
    m.node(a).first === +at + 1 && m.node(a).applied === +at && m.node(a).keys === 3,
    m.received(a, 'InstallSnapshot').some(({ fields }) => fields['done'] === true),
  ],
  'From there on, # gets entries as usual. … entries # to #.': (m, a, _, to) => [
    m.now.nodes.every(({ committed }) => committed === m.node(a).appended),
    m.node(a).first > +to && m.received(a, 'AppendEntries').length > 0,
  ],

  'A fourth node, n4, is to join. # will append': (m, a) => [
    m.node(a, m.next).entries.at(-1)!.text === 'config',
  ],
  'n4 has started with an empty log. It is a learner': (m) => [
    !m.node('n4').isVoter,
    m.node('n4').appended === 0,
  ],
  'n4 has caught up. For a moment, every decision needs two majorities': (m) => [
    m.node('n4').onDisk >= Math.max(...m.before.nodes.map(({ committed }) => committed)),
    m.now.status.text.includes('3 of 3 old and 4 of 4 new voters'),
  ],
  'Four nodes vote now': (m) => [m.now.status.text.includes('on 4 of 4 voters')],

  '… each message takes at least # ms here': (m, ms) => [m.fastestMs >= +ms - 0.001],
  '# ms: four messages and a sync. Now # moves far away': (m, ms, a) => [
    m.took(ms) && +ms > 4 * m.fastestMs && +ms < 6 * m.fastestMs,
    m.node(a).isFar,
  ],
  '# ms. The distance costs nothing': (m, ms) => [m.took(ms), +ms < 1.1 * m.writeMs(m.before)],
  '# ms. A majority of four is three': (m, ms) => [
    m.took(ms) && +ms > 2 * m.writeMs(m.before),
    m.now.nodes.filter(({ isFar, isVoter }) => isFar && isVoter).length === 2,
  ],
  '# ms. Now the disk of # becomes': (m, ms, a) => [m.took(ms), m.node(a).isSlow],
  '# ms: # is fast enough for a majority': (m, ms, a) => [
    m.took(ms) && +ms < 1.1 * m.writeMs(m.before) && m.node(a).isSlow,
  ],
  "# ms. The fast disk of # doesn't help": (m, ms, a) => [
    m.took(ms) && +ms > 1.5 * m.writeMs(m.before) && m.leads(a) && !m.node(a).isSlow,
  ],
};

function patternOf(text: string): RegExp {
  const escaped = text.replace(/[.()]/g, '\\$&');
  return new RegExp(`^${escaped.replaceAll('#', '(\\w+)').replace(/… ?/g, '.*?')}`);
}

/** Plays a scene, and checks each caption against the trace. A caption without a claim is an error. */
export function checkCaptions(player: Player): void {
  for (const [caption, moment] of Moment.allOf(player)) {
    const fitting = Object.keys(CLAIMS).filter((pattern) => patternOf(pattern).test(caption));
    assert.equal(fitting.length, 1, `exactly one claim must fit: ${caption}`);
    const [, a = '', b = '', c = '', d = '', e = ''] = patternOf(fitting[0]!).exec(caption)!;
    const failed = CLAIMS[fitting[0]!]!(moment, a, b, c, d, e).indexOf(false);
    assert.equal(failed, -1, `condition ${failed + 1} doesn't hold: ${caption}`);
  }
}
