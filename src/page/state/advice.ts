import type { LiveNode } from '../live-cluster.ts';

export interface Advice {
  /** What the node's state means, for an operator. */
  readonly meaning: string;
  /** What an operator should do; null if nothing is needed. */
  readonly todo: string | null;
}

/** The state of a node in an operator's terms. */
export function adviceFor(node: LiveNode, behind: number, canAct: boolean): Advice {
  switch (node.condition) {
    case 'stopped':
      return {
        meaning: `Its process ${node.wasKilled ? 'was killed' : 'has ended'}. Every write that it has acknowledged is on its disk.`,
        todo: 'Start it. It catches up by itself.',
      };
    case 'lost':
      return {
        meaning: 'Its data directory is missing or was emptied, so a restart can’t bring it back.',
        todo: 'If you have moved the directory, move it back. Otherwise replace the node: it gets the data from the others.',
      };
    case 'frozen':
      return {
        meaning:
          'Its process gets no time, but its connections stay open, as on an overloaded host.',
        todo: 'Let it continue.',
      };
    case 'cut-off':
      return {
        meaning: 'It runs, but reaches no other node. So it can neither lead nor confirm writes.',
        todo: 'Reconnect it. It catches up by itself.',
      };
    case 'unreachable':
      return {
        meaning: `No answer${node.trouble === null ? '' : `: ${node.trouble.replace(/\.$/, '')}`}.`,
        todo: canAct
          ? 'Restart it, or look at its output in the terminal.'
          : `See whether its process runs, what it logged last, and whether ${node.address} can be reached.`,
      };
    case 'runs':
      return adviceForRunning(node, behind);
  }
}

function adviceForRunning(node: LiveNode, behind: number): Advice {
  if (node.problems.length > 0) {
    return {
      meaning: node.problems.map(({ message }) => message).join(' '),
      todo: node.problems.map(({ advice }) => advice).join(' '),
    };
  }
  if (node.vote === false) {
    return { meaning: 'A new member. It gets a vote once it has all data.', todo: null };
  }
  if (node.role === 'leader') {
    return {
      meaning: 'It puts all commands in order, and replies once a majority has them on disk.',
      todo: null,
    };
  }
  if (node.role === 'candidate') {
    return {
      meaning: 'It hears from no leader, so it asks the others for their votes.',
      todo: null,
    };
  }
  if (node.leader === null) {
    return { meaning: 'It knows no leader, so it can store nothing new.', todo: null };
  }
  if (behind > 10_000) {
    return {
      meaning: 'It is catching up with the leader.',
      todo: 'If it falls further behind, compare its disk and network with those of the others.',
    };
  }
  return { meaning: 'It stores what the leader sends, and can take over at any time.', todo: null };
}
