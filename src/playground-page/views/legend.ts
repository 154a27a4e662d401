import { byId, element } from '../../page/views/dom.ts';
import { OWN_ENTRIES } from '../../playground/own-entries.ts';
import type { EntryStage, View } from '../../playground/view.ts';
import { STAGES } from './log-cells.ts';
import { isLost, type MessageStyle, styleOf } from './message-styles.ts';

type Key = readonly [className: string, text: string, isIn: (view: View) => boolean];

const line = (style: MessageStyle, text: string): Key => [
  `key-line key-${style}`,
  text,
  ({ messages }) => messages.some((message) => styleOf(message) === style),
];

const cell = (stage: EntryStage): Key => [
  `key-cell ${stage}`,
  STAGES[stage],
  ({ nodes }) =>
    nodes.some(({ entries }) =>
      entries.some((entry) => (stage === 'memory' ? !entry.isOnDisk : entry.stage === stage)),
    ),
];

/** The keys of each list of the legend, by the id of its element. */
const KEYS: Readonly<Record<string, readonly Key[]>> = {
  symbols: [
    ['key-timer', 'election timer', ({ nodes }) => nodes.some(({ timer }) => timer !== null)],
    [
      'key-candidate',
      'campaigning',
      ({ states }) => states.some(({ state }) => state.endsWith('candidate')),
    ],
    ['key-leader', 'leader', ({ states }) => states.some(({ state }) => state === 'leader')],
    ['key-disk', 'disk writes', ({ syncs }) => syncs.length > 0],
    line('pre-vote', 'pre-votes'),
    line('vote', 'votes'),
    line('entries', 'entries'),
    line('heartbeat', 'heartbeats'),
    line('snapshot', 'snapshot'),
    line('other', 'reads, other'),
    ['key-frozen', 'frozen', ({ pauses }) => pauses.length > 0],
    ['key-lost', 'lost', ({ messages }) => messages.some(isLost)],
    ['key-cut', 'cut link', ({ cuts }) => cuts.length > 0],
  ],
  stages: (Object.keys(STAGES) as EntryStage[]).map(cell),
};

/** Explains the symbols that the scene has shown so far. A key stays, so that the legend doesn't flicker. */
export class Legend {
  private readonly items = Object.entries(KEYS).flatMap(([id, keys]) =>
    keys.map(([className, text, isIn]) => {
      const item = element('li', className, text);
      byId(id).append(item);
      return { item, isIn };
    }),
  );

  constructor() {
    const own = Object.entries(OWN_ENTRIES).map(([label, purpose]) => `${label} (${purpose})`);
    byId('own-entries').textContent = own.join(', ');
  }

  /** @param isNewScene whether to forget the symbols of earlier views */
  update(view: View, isNewScene: boolean): void {
    for (const { item, isIn } of this.items) {
      if (isNewScene || item.hidden) item.hidden = !isIn(view);
    }
  }
}
