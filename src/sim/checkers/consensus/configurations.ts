import { EntryType } from '../../../base/log/entry.ts';
import type { TraceEvent } from '../../../raft/trace.ts';
import { wrongStep } from '../../configuration-step.ts';
import { Observer, type SimNode, Violation } from '../../observer.ts';

/** S20: a leader makes only one change of the members at a time (§6). */
export class ConfigurationChecker extends Observer {
  override traced(node: SimNode, event: TraceEvent): void {
    const state = node.raftState;
    if (event.kind !== 'append' || state?.role !== 'leader') return;
    // Checking the first appended entry is enough, because a leader appends one entry at a time.
    if (state.log.entryAt(event.from).type !== EntryType.Configuration) return;
    const wrong = wrongStep(state.log, state.commitIndex);
    if (wrong !== null) throw new Violation('S20', `${node.name} ${wrong}`);
  }
}
