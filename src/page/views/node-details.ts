import { formatBytes, formatCount, formatMs } from '../format.ts';
import type { LiveLog, LiveNode } from '../live-cluster.ts';
import { adviceFor } from '../state/advice.ts';
import { element, setText } from './dom.ts';

/** Everything that is known about a node, and what to do about it. */
export class NodeDetails {
  readonly element: HTMLElement;
  private readonly meaning = element('p', 'meaning');
  private readonly todo = element('p', 'todo');
  private readonly facts = element('dl', 'facts');

  constructor() {
    this.element = element('div', 'details', this.meaning, this.todo, this.facts);
    this.element.hidden = true;
  }

  /** Shows or hides the details. @returns whether they are shown now */
  toggle(): boolean {
    this.element.hidden = !this.element.hidden;
    return !this.element.hidden;
  }

  update(node: LiveNode, log: LiveLog | null, behind: number, canAct: boolean): void {
    const { meaning, todo } = adviceFor(node, behind, canAct);
    setText(this.meaning, meaning);
    setText(this.todo, todo === null ? '' : `What to do: ${todo}`);
    this.todo.hidden = todo === null;
    factsOf(node, log).forEach(([title, value], i) => {
      let fact = this.facts.children[i];
      if (fact === undefined) {
        fact = element('div', '', element('dt', '', title), element('dd'));
        this.facts.append(fact);
      }
      setText(fact.lastElementChild!, value ?? '–');
    });
  }
}

/** The facts about a node in display order, each with its title. An unknown value is null. */
function factsOf(
  node: LiveNode,
  log: LiveLog | null,
): readonly (readonly [title: string, value: string | null])[] {
  const count = (value: number | null | undefined) => (value == null ? null : formatCount(value));
  const bytes = (value: number | null) => (value === null ? null : formatBytes(value));
  return [
    ['Address', node.address],
    ['Term', count(node.term)],
    ['Vote', voteOf(node)],
    ['Entries in memory', count(log?.appended)],
    ['On disk', count(log?.onDisk)],
    ['Committed', count(log?.committed)],
    ['Applied to the data', count(log?.applied)],
    ['Oldest entry', count(log?.first)],
    ['Keys', count(node.keys)],
    ['Data', bytes(node.dataBytes)],
    ['Memory', bytes(node.memoryBytes)],
    ['Clients', count(node.clients)],
    ['Commands per second', count(node.traffic?.commandsPerSecond)],
    ['Disk', diskOf(node)],
  ];
}

function voteOf({ vote, suspect, votedFor }: LiveNode): string | null {
  if (vote === null) return null;
  if (vote === false) return 'none yet';
  if (suspect === true) return 'none until its log is repaired';
  return votedFor ? `given to ${votedFor}` : 'yes';
}

function diskOf({ storage, traffic }: LiveNode): string | null {
  if (storage === 'full') return 'full';
  if (traffic?.fsyncMs == null) return storage;
  return `${formatMs(traffic.fsyncMs)} a sync, ${formatCount(traffic.fsyncsPerSecond)} a second`;
}
