import { byteString } from '../../base/bytes/bytes.ts';
import { parseInt64 } from '../../base/numbers/int64.ts';
import { array, bulk, integer, type Reply, verbatim } from '../../base/replies/reply.ts';
import { VERSION } from '../../base/version.ts';
import { isWord } from '../../protocol/commands/word-hash.ts';
import { notAnInteger } from '../../protocol/errors.ts';
import { isSilent, type NodeView } from '../../replica/node-view.ts';
import { statusJson } from '../../replica/view/status-json.ts';
import type { ConnectionHandler } from '../caller/client.ts';
import { asToldTo } from '../members/client-addresses.ts';

// The handlers of small commands that describe this node, such as ROLE. INFO is in info.ts.

export const status: ConnectionHandler<'gateways' | 'slowLog'> = (_connection, services) => {
  const { gateways, slowLog, view } = services;
  return bulk(statusJson(view, gateways.list(services.now()), slowLog.longCommands.recent));
};

export const listModules: ConnectionHandler = () => array([]);

export const time: ConnectionHandler = (_connection, { view }) => {
  const micros = Math.floor(view.wallMs * 1000);
  const seconds = Math.floor(micros / 1e6);
  return array([bulk(String(seconds)), bulk(String(micros - seconds * 1e6))]);
};

/** ROLE. Its replication offsets are log indexes, where Redis counts bytes. */
export const role: ConnectionHandler<'sentinel'> = (client, { sentinel, view }): Reply => {
  const { isAlwaysMaster, isOnlySentinel } = client.profile;
  sentinel?.toldRole(client);
  if (isAlwaysMaster) return array([bulk('master'), integer(view.lastIndex), array([])]);
  if (isOnlySentinel) {
    return array([bulk('sentinel'), array(sentinel!.masterNames.map((name) => bulk(name)))]);
  }
  if (view.role === 'leader') {
    const heard = view.followers.filter(
      (follower) => !isSilent(follower) && view.voters.some(({ id }) => id === follower.id),
    );
    const replicas = heard.map(({ id, matchIndex }) => {
      const member = view.members.find((other) => other.id === id)!;
      const { host, port } = asToldTo(client, view, member);
      return array([bulk(host), bulk(String(port)), bulk(String(matchIndex))]);
    });
    return array([bulk('master'), integer(view.lastIndex), array(replicas)]);
  }
  const leader = view.leader && asToldTo(client, view, view.leader);
  return array([
    bulk('slave'),
    bulk(leader?.host ?? ''),
    integer(leader?.port ?? 0),
    bulk(leader === null ? 'connect' : 'connected'),
    integer(view.lastApplied),
  ]);
};

export const lolwut: ConnectionHandler = (_connection, { view }, args) => {
  const asksVersion = args.length > 2 && isWord(args[1]!, 'version');
  if (asksVersion && parseInt64(byteString(args[2]!)) === null) return notAnInteger;
  return verbatim(raftDrawing(view));
};

/** The picture for LOLWUT: a raft, which is adrift while there is no leader. */
function raftDrawing(view: NodeView): string {
  const { leader, term, commitIndex, members } = view;
  const crew = `${members.length} aboard, term ${term}, ${commitIndex} logs lashed together`;
  const lines =
    leader === null
      ? [
          '',
          '        adrift: no one at the helm',
          '',
          '   ____________',
          ' ~(____)___(___)~~~~ ~ ~~~',
        ]
      : [
          '       |\\',
          `       | \\    ${leader.name} at the helm`,
          '       |__\\',
          '   ____|_____',
          ' ~(===(==)===)~~~~ ~ ~~~',
        ];
  return `${lines.join('\n')}\n ${crew}\n\nDKVS ver. ${VERSION}\n`;
}
