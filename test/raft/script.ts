import assert from 'node:assert/strict';
import { bytesOf } from '../../src/base/bytes/bytes.ts';
import { defaultLimits } from '../../src/base/limits.ts';
import { EntryType, unsealedRecord } from '../../src/base/log/entry.ts';
import { nodeId } from '../../src/base/log/ids.ts';
import type { Message } from '../../src/raft/messages.ts';
import type { CoreNode } from '../../src/sim/core/core-node.ts';
import {
  type Directive,
  nodeLine,
  numbers,
  parse,
  traceLine,
  waitingLines,
} from '../../src/sim/core/notation.ts';
import { ModelScript } from '../../src/sim/explore/model-script.ts';
import { entryOf, Harness, imageOf } from './harness.ts';
import { appendEntries, describe } from './say.ts';

/** A cluster on a table that obeys the directives of a golden and says what it sees. */
class Script {
  private harness = new Harness();
  private out: string[] = [];
  /** Whether messages and requests to disks are worth a line. */
  private loud = true;

  /** Carries out one line and returns what happened. */
  run(line: string): string[] {
    const directive = parse(line);
    const perform = this.directives[directive.name];
    assert(perform !== undefined, `unknown directive: ${line}`);
    this.out = [];
    const before = new Map(
      this.harness.nodes.map((node) => [node, node.persists.at(-1)?.sequence]),
    );
    perform(directive);
    for (const node of this.harness.nodes)
      this.out.push(...waitingLines(node, before.get(node) ?? 0));
    return this.out.length === 0 ? ['ok'] : this.out;
  }

  private readonly directives: Record<string, (directive: Directive) => void> = {
    // cluster nodes=3 [window=BYTES] [batch=BYTES]: all of them started for the first time.
    cluster: ({ settings }) => {
      this.begin(Number(settings.get('nodes')), settings);
      for (const { id } of this.harness.nodes) this.harness.start(id);
    },
    // logs 1=(1,1,2) 2=(1) … [term=3]: all of them started with these logs, as terms.
    logs: ({ settings }) => {
      const ids = [...settings.keys()].filter((key) => /^\d$/.test(key));
      this.begin(ids.length, settings);
      for (const id of ids) {
        const terms = numbers(settings.get(id)!);
        const currentTerm = settings.get('term') ?? Math.max(0, ...terms);
        this.harness.node(Number(id)).image = imageOf(terms, Number(currentTerm));
      }
      for (const { id } of this.harness.nodes) this.harness.start(id);
      this.showLogs();
    },
    // elect 1: by the ordinary way, and everything comes to rest.
    elect: ({ words }) => {
      this.quietly(() => this.harness.elect(Number(words[0])));
      this.out = [
        `${words[0]} leads term ${this.harness.raft(Number(words[0])).status.currentTerm}`,
      ];
    },
    // timeout 1: its timer runs out; time moves there.
    timeout: ({ words }) => this.harness.timeout(Number(words[0])),
    // pass ms=100: time passes without ticks.
    pass: ({ settings }) => {
      this.harness.nowMs += Number(settings.get('ms'));
    },
    tick: ({ words }) => {
      this.harness.act(Number(words[0]), (raft) => raft.tick(this.harness.nowMs));
    },
    // run ms=1000: time passes, timers fire, everything is delivered and written at once.
    run: ({ settings }) => this.quietly(() => this.harness.run(Number(settings.get('ms')))),
    settle: () => this.quietly(() => this.harness.settle()),
    // deliver [from=1] [to=2] [kind=K] [count=1], of what is on its way now.
    deliver: ({ settings }) => this.harness.deliverAll(this.matcher(settings)),
    // append from=2 to=1 term=2 prev=1/1 entries=(2/2,3/2): what some leader might send.
    append: ({ settings }) => this.append(settings),
    drop: ({ settings }) => this.harness.drop(this.matcher(settings)),
    // persist 1 [count=1]: the disk finishes its oldest requests.
    persist: ({ words, settings }) => {
      this.harness.persist(Number(words[0]), Number(settings.get('count') ?? 1e9));
    },
    // propose 1 a b: both in one turn.
    propose: ({ words: [id, ...texts] }) => this.propose(Number(id), texts),
    // apply 1: what is committed, or the snapshot that took the place of its log.
    apply: ({ words }) => this.harness.snapshots.apply(Number(words[0])),
    read: ({ words }) => this.harness.answerRead(Number(words[0])),
    // snapshot 1 bytes=100: of what it has applied. A host keeps two.
    snapshot: ({ words, settings }) => {
      const id = Number(words[0]);
      this.harness.snapshots.write(id, Number(settings.get('bytes')));
      this.harness.snapshots.publish(id);
      this.showSnapshots(id);
    },
    // compact 1 [newest]: up to the last snapshot but one, or to the last.
    compact: ({ words: [id, which] }) => {
      this.harness.snapshots.compact(Number(id), which === 'newest');
    },
    // slice 1 [bytes=40]: its host reads the chunk that is asked for; 0 bytes: it fails.
    slice: ({ words, settings }) => {
      this.harness.snapshots.answerRead(Number(words[0]), Number(settings.get('bytes') ?? 1e9));
    },
    // take 3: its host takes the oldest chunk that has come.
    take: ({ words }) => this.harness.snapshots.takeChunk(Number(words[0])),
    // slow: chunks wait for `slice` and `take`, whatever else is done at once.
    slow: () => {
      this.harness.snapshots.areSlow = true;
    },
    pins: ({ words }) => {
      const pins = this.harness.raft(Number(words[0])).snapshotPins(this.harness.nowMs);
      this.out.push(`pinned: (${pins.map(({ index, id }) => `${index}#${id}`).join(',')})`);
    },
    crash: ({ words, settings }) => {
      this.harness.crash(Number(words[0]), Number(settings.get('kept') ?? 0));
    },
    // rot 3 keep=2: its log became corrupt while it was down; the next start keeps 2 entries.
    rot: ({ words, settings }) => {
      this.harness.corruptLog(Number(words[0]), Number(settings.get('keep') ?? 0));
    },
    start: ({ words }) => this.harness.start(Number(words[0])),
    isolate: ({ words }) => this.harness.isolate(Number(words[0])),
    heal: () => this.harness.heal(),
    // connect 1 2: a stream from 1 to 2 stands, says 1's host.
    connect: ({ words }) => {
      const [id, peer] = words.map(Number) as [number, number];
      const { incarnation } = this.harness.node(peer);
      this.harness.act(id, (raft) =>
        raft.peerConnected(this.harness.nowMs, nodeId(peer), incarnation),
      );
    },
    // gone 2 1: the process of 1 is gone, says 2's host.
    gone: ({ words }) => {
      const [id, peer] = words.map(Number) as [number, number];
      const { incarnation } = this.harness.node(peer);
      this.harness.act(id, (raft) =>
        raft.peerProcessGone(this.harness.nowMs, nodeId(peer), incarnation),
      );
    },
    transfer: ({ words, settings }) => {
      const to = settings.get('to');
      const transferee = to === undefined ? null : nodeId(Number(to));
      this.harness.act(Number(words[0]), (raft) => {
        const begun = raft.transferLeadership(this.harness.nowMs, transferee);
        if (!begun) this.out.push('no transfer');
      });
    },
    show: () => this.showLogs(),
  };

  private begin(nodes: number, settings: ReadonlyMap<string, string>): void {
    const limits = {
      logWindowBytesMax: Number(settings.get('window') ?? defaultLimits.logWindowBytesMax),
      appendEntriesBytesMax: Number(settings.get('batch') ?? defaultLimits.appendEntriesBytesMax),
      snapshotChunkBytesMax: Number(settings.get('chunk') ?? defaultLimits.snapshotChunkBytesMax),
    };
    this.harness = new Harness({ nodes, limits });
    this.harness.witnesses.push({
      sent: (node, message) => this.saySent(node, message),
      traced: (_node, event) => this.out.push(traceLine(event)),
      received: (node, { index, id }, outcome) => {
        this.out.push(`  host ${node.id} has all of snapshot=${index}#${id}: ${outcome}`);
      },
    });
  }

  private append(settings: ReadonlyMap<string, string>): void {
    const pair = (text: string) => text.split('/').map(Number) as [number, number];
    const entries = (settings.get('entries') ?? '').split(',').map(pair);
    const numbersOf = (key: string) => Number(settings.get(key));
    this.harness.deliver(
      appendEntries(
        numbersOf('from'),
        numbersOf('to'),
        numbersOf('term'),
        pair(settings.get('prev')!),
        entries.map(([at, ofTerm]) => entryOf(at, ofTerm)),
      ),
    );
  }

  private quietly(act: () => void): void {
    this.loud = false;
    act();
    this.loud = true;
  }

  private propose(id: number, texts: readonly string[]): void {
    this.harness.act(id, (raft) => {
      for (const text of texts) {
        const record = unsealedRecord(bytesOf(text));
        const result = raft.propose(EntryType.Command, record);
        if (typeof result === 'string') this.out.push(`${text}: ${result}`);
      }
    });
  }

  private saySent(node: CoreNode, message: Message): void {
    if (!this.loud) return;
    const lost = this.harness.cutLinks.has(`${node.id}>${message.to}`) ? ' (lost)' : '';
    this.out.push(`  ${describe(message)}${lost}`);
  }

  private matcher(settings: ReadonlyMap<string, string>): (message: Message) => boolean {
    let left = Number(settings.get('count') ?? Number.POSITIVE_INFINITY);
    const chosen = new Map<Message, boolean>();
    const matches = (message: Message) =>
      String(message.from) === (settings.get('from') ?? String(message.from)) &&
      String(message.to) === (settings.get('to') ?? String(message.to)) &&
      message.kind === (settings.get('kind') ?? message.kind);
    return (message) => {
      // Asked twice about one message, it answers the same.
      const known = chosen.get(message);
      if (known !== undefined) return known;
      const choice = left > 0 && matches(message);
      if (choice) left--;
      chosen.set(message, choice);
      return choice;
    };
  }

  private showSnapshots(id: number): void {
    const of = this.harness.node(id).image.snapshots.map(({ index, id }) => `${index}#${id}`);
    this.out.push(`${id} has snapshots (${of.join(',')})`);
  }

  private showLogs(): void {
    this.out.push(...this.harness.nodes.map(nodeLine));
  }
}

/** The file as it should read: comments and directives as they are, the rest made anew. */
export function replay(source: string): string {
  // A transcript of `dkvs sim --explore` begins with `model`, and has the steps of that model.
  const script = /^model /m.test(source) ? new ModelScript() : new Script();
  const lines: string[] = [];
  let expected = false;
  for (const line of source.trimEnd().split('\n')) {
    if (line === '') expected = false;
    if (expected || line === '----') continue;
    lines.push(line);
    if (line === '' || line.startsWith('#')) continue;
    lines.push('----', ...script.run(line));
    expected = true;
  }
  return `${lines.join('\n')}\n`;
}
