import { button, byId, element, setText } from '../../page/views/dom.ts';
import type { RecordedMessage } from '../../playground/recording.ts';
import type { NodeView, View } from '../../playground/view.ts';
import type { PlaybackState } from '../../playground/worker-messages.ts';
import { stageText } from './log-cells.ts';
import { actionButton, allActions, type Do } from './node-actions.ts';
import { errorsOf, roleText } from './node-rows.ts';
import { redraw } from './redraw.ts';

/** What each field means. Unless a text says otherwise, the Raft paper has the field under this name. */
const MEANINGS: Readonly<Record<string, string>> = {
  currentTerm: 'the latest term that it has seen',
  votedFor: 'who has its vote in this term',
  'log[]': '',
  commitIndex: 'the last entry known to be committed',
  lastApplied: 'the last entry applied to its data',
  'nextIndex[]': 'the next entry to send to each',
  'matchIndex[]': 'the last entry known to be on each',
  term: "the sender's term",
  candidateId: 'who asks for the vote',
  leaderId: 'who leads',
  lastLogIndex: "the candidate's last entry",
  lastLogTerm: 'the term of that entry',
  prevLogIndex: 'the entry before the new ones',
  prevLogTerm: 'the term of that entry',
  leaderCommit: "the leader's commitIndex",
  success: 'whether the previous entry matched',
  matchIndex: 'synced up to here (added by DKVS)',
  rejectedIndex: 'the refused prevLogIndex (added by DKVS)',
  hintIndex: 'the logs may agree here (added by DKVS)',
  hintTerm: 'the term of that entry (added by DKVS)',
  lastIncludedIndex: 'the snapshot replaces entries up to here',
  lastIncludedTerm: 'the term of that entry',
  offset: 'the position in the snapshot',
  done: 'whether this is the last chunk',
  round: 'numbers the confirmations (added by DKVS)',
};
/** A pre-vote and its grant name a term that no node has begun yet. */
const PROPOSED_TERM = 'the term that the candidate would begin';

const DECISIONS = { drop: 'Drop', delay: 'Delay', overtake: 'Let the next one overtake' } as const;
/** How many entries of a log are listed. */
const LISTED = 4;

type Field = readonly [name: string, value: string, meaning?: string];

/** A card with the fields of one node or one message, and with what the visitor can do to it. */
export class Inspector {
  private readonly card = byId('inspector');
  private readonly title = element('h2');
  private readonly note = element('p', 'hint');
  private readonly fields = element('dl');
  private readonly actions = element('div', 'actions');
  private readonly act: Do;
  private readonly changed: () => void;
  private node: number | null = null;
  private opener: Element | null = null;
  /** The message that is open; null if none is. */
  message: RecordedMessage | null = null;

  /** @param changed called when the card opens or closes */
  constructor(act: Do, changed: () => void) {
    this.act = act;
    this.changed = changed;
    this.title.id = 'inspected';
    const close = button('close', '×', () => this.close());
    close.ariaLabel = 'Close';
    this.card.append(close, this.title, this.note, this.fields, this.actions);
  }

  openNode(id: number): void {
    if (this.node === id) this.close();
    else this.open(id, null);
  }

  openMessage(message: RecordedMessage): void {
    this.open(null, message);
  }

  close(): void {
    if (this.card.contains(document.activeElement) && this.opener instanceof HTMLElement) {
      this.opener.focus({ preventScroll: true });
    }
    this.node = null;
    this.message = null;
    this.changed();
  }

  update({ scene, view }: PlaybackState): void {
    const node = view.nodes.find(({ id }) => id === this.node);
    // The card closes once its message isn't in the diagram, for example after going back.
    this.message = view.messages.find(({ id }) => id === this.message?.id) ?? null;
    this.card.hidden = node === undefined && this.message === null;
    if (node !== undefined) this.showNode(node, scene !== null);
    else this.node = null;
    if (this.message !== null) this.showMessage(this.message, view);
  }

  private open(node: number | null, message: RecordedMessage | null): void {
    this.node = node;
    this.message = message;
    this.opener = document.activeElement;
    this.changed();
    this.card.focus();
  }

  private showNode(node: NodeView, canRemove: boolean): void {
    const states = [roleText(node), ...errorsOf(node)].filter((text) => text !== '');
    setText(this.title, `${node.name}: ${states.join(', ')}`);
    setText(this.note, node.error ?? timerText(node));
    this.showFields(fieldsOfNode(node));
    const actions = allActions(node, canRemove);
    redraw(this.actions, [node.name, actions], () =>
      actions.map((action) => actionButton(action, node.name, this.act)),
    );
  }

  private showMessage(message: RecordedMessage, view: View): void {
    const { delivery, end, fields, id, kind } = message;
    setText(this.title, `${kind}, ${wayOf(message, view)}`);
    setText(this.note, `“${message.text}” ${fateOf(message)}`);
    const isProposal = kind === 'PreVote' || (kind === 'PreVoteResponse' && fields['voteGranted']);
    this.showFields(
      Object.entries(fields).map(([name, value]): Field => {
        return name === 'term' && isProposal
          ? [name, `${value}`, PROPOSED_TERM]
          : [name, `${value}`];
      }),
    );
    const isOpen = end === null && delivery === 'delivered';
    const names = isOpen ? (Object.keys(DECISIONS) as (keyof typeof DECISIONS)[]) : [];
    redraw(this.actions, [id, names], () =>
      names.map((name) => button('action', DECISIONS[name], () => this.act([name, `${id}`]))),
    );
  }

  private showFields(fields: readonly Field[]): void {
    redraw(this.fields, fields, () =>
      fields.flatMap(([name, value, meaning = MEANINGS[name] ?? '']) => [
        element('dt', '', name),
        element('dd', '', element('b', '', value), element('span', 'hint', meaning)),
      ]),
    );
  }
}

export function wayOf({ from, to }: RecordedMessage, { nodes }: View): string {
  const nameOf = (id: number) => nodes.find((node) => node.id === id)?.name ?? '?';
  return `${nameOf(from)} → ${nameOf(to)}`;
}

function fateOf({ delivery, end, endedAtMs, sentAtMs }: RecordedMessage): string {
  if (end === 'arrived') return `It arrived after ${Math.round(endedAtMs! - sentAtMs)} ms.`;
  if (end === 'lost') return 'It was lost.';
  if (end === 'held up') return 'It is stuck: the link is cut, or the receiver is down.';
  if (delivery === 'delivered') return 'It is in flight.';
  return typeof delivery === 'number'
    ? `It will be ${delivery} ms late.`
    : `It will be ${delivery}.`;
}

function timerText({ role, timer }: NodeView): string {
  if (timer !== null) return `Its election timer runs out in ${Math.round(timer.leftMs)} ms.`;
  return role === 'leader' ? 'A leader has no election timer.' : '';
}

/** Lists a node's state as in Figure 2 of the Raft paper. A node that is down has only its durable
 *  part. */
function fieldsOfNode(node: NodeView): readonly Field[] {
  const { entries, first, followers, role } = node;
  const listed = entries
    .slice(-LISTED)
    .map((entry) => `${entry.index}: ${entry.text} (term ${entry.term}), ${stageText(entry)}`);
  if (entries.length > LISTED) listed.unshift('…');
  const fields: Field[] = [
    ['currentTerm', `${node.term}`],
    ['votedFor', `${node.votedFor ?? 'none'}${node.isVoteOnDisk ? '' : ' (not synced yet)'}`],
    [
      'log[]',
      listed.join('\n') || 'empty',
      first > 1 ? `a snapshot replaces 1 to ${first - 1}` : '',
    ],
  ];
  if (node.tornBytes > 0)
    fields.push(['', '', `It removed ${node.tornBytes} torn bytes when it started.`]);
  if (role !== null) {
    fields.push(['commitIndex', `${node.committed}`], ['lastApplied', `${node.applied}`]);
  }
  for (const name of role === 'leader' ? (['nextIndex', 'matchIndex'] as const) : []) {
    fields.push([`${name}[]`, followers.map((one) => `${one.name}: ${one[name]}`).join(', ')]);
  }
  return fields;
}
