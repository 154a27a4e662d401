import type { NodeId } from '../../base/log/ids.ts';
import { unpack } from '../../base/replies/packed-reply.ts';
import type { Reply } from '../../base/replies/reply.ts';
import { encodeRequest } from '../../protocol/resp/request-writer.ts';
import type { NodeView } from '../../replica/node-view.ts';
import type { OtherNodes, Question } from '../messages/other-nodes.ts';

/** A member that stays connected is asked this often, in case its restart went unnoticed. */
const ASK_AGAIN_MS = 5000;
const QUESTION = encodeRequest(['CONFIG', 'GET', 'sentinel-port']);

/** Learns the `--sentinel-port` of the other members by asking them, because the log doesn't have it. */
export class SentinelPorts {
  /** The last answer of each member, which is kept while the member is down. */
  private readonly ports = new Map<NodeId, number>();
  private readonly asked = new Map<NodeId, { question: Question; atMs: number }>();
  private readonly view: NodeView;
  private readonly otherNodes: OtherNodes;

  constructor(view: NodeView, otherNodes: OtherNodes) {
    this.view = view;
    this.otherNodes = otherNodes;
  }

  /** The member's Sentinel port; 0 if it has none, or has never answered. */
  of(member: NodeId): number {
    return this.ports.get(member) ?? 0;
  }

  /** Takes the answers that have arrived, and asks the members that are due. */
  refresh(nowMs: number): void {
    const { asked, view } = this;
    for (const member of view.members) {
      const { id } = member;
      const last = asked.get(id);
      const answer = last?.question.answer ?? null;
      if (answer !== null && answer !== 'down') this.take(id, unpack(answer));
      if (id === view.self.id || !view.isConnectedTo(id) || answer === 'down') asked.delete(id);
      else if (last === undefined || nowMs - last.atMs >= ASK_AGAIN_MS) {
        asked.set(id, { question: this.otherNodes.askMember(member, QUESTION), atMs: nowMs });
      }
    }
  }

  private take(member: NodeId, settings: Reply): void {
    if (settings.kind !== 'map') return;
    const port = settings.entries[0]?.[1];
    this.ports.set(member, port?.kind === 'bulk' ? Number(port.bytes) : 0);
  }
}
