import { readU32 } from '../base/bytes/bytes.ts';
import type { FeatureLevel } from '../base/log/feature-level.ts';
import type { Network, StreamHandlers } from '../platform/network.ts';
import { FRAME_HEADER_BYTES, FrameType, frameNames } from '../protocol/peer/frames.ts';
import { Violation } from './observer.ts';

/** The feature level of the first release that knows each frame. The compiler demands a row for a new
 *  one. The numbers are written out, so that a wrong row of `LEVEL_WITH` shows too. */
const KNOWN_FROM: Readonly<Record<keyof typeof FrameType, FeatureLevel>> = {
  Hello: 1,
  Welcome: 1,
  Refuse: 1,
  Ping: 1,
  Pong: 1,
  Challenge: 1,
  Deny: 1,
  PreVote: 1,
  PreVoteResponse: 1,
  RequestVote: 1,
  RequestVoteResponse: 1,
  AppendEntries: 1,
  AppendEntriesResponse: 1,
  TimeoutNow: 1,
  SuspectResponse: 1,
  Reinstate: 1,
  InstallSnapshot: 1,
  InstallSnapshotResponse: 1,
  ReadRound: 6,
  ReadRoundResponse: 6,
  ReadIndex: 6,
  ReadIndexResponse: 6,
  Busy: 9,
  ReceiveProgress: 9,
  Receipt: 11,
  Measure: 11,
  Padding: 11,
  Measured: 11,
  Nominate: 11,
};

/**
 * S23: no member gets a frame that its build doesn't know. A real old build would close the connection,
 * but a simulated one has today's code and only announces a lower level. So its network checks each
 * frame that arrives.
 * @param peerPort the same on all hosts
 */
export function oldBuildNetwork(network: Network, level: FeatureLevel, peerPort: number): Network {
  const checked = (port: number, handlers: StreamHandlers) =>
    port === peerPort ? checkingFrames(handlers, level) : handlers;
  return {
    listen: (address, accept, done) =>
      network.listen(address, (stream, from) => checked(address.port, accept(stream, from)), done),
    connect: (address, handlers, timeoutMs) =>
      network.connect(address, checked(address.port, handlers), timeoutMs),
  };
}

function checkingFrames(handlers: StreamHandlers, level: FeatureLevel): StreamHandlers {
  const header = new Uint8Array(FRAME_HEADER_BYTES);
  /** How many bytes of the current frame have arrived. */
  let done = 0;
  return {
    onBytes: (chunk) => {
      for (let at = 0; at < chunk.length; ) {
        const end = done < header.length ? header.length : readU32(header, 4);
        const more = Math.min(end - done, chunk.length - at);
        if (done < header.length) header.set(chunk.subarray(at, at + more), done);
        at += more;
        done += more;
        if (done === header.length) checkHeader(header, level);
        if (done >= Math.max(header.length, readU32(header, 4))) done = 0;
      }
      handlers.onBytes(chunk);
    },
    onOpen: () => handlers.onOpen(),
    onEnd: () => handlers.onEnd(),
    onDrain: () => handlers.onDrain(),
    onClose: (...why) => handlers.onClose(...why),
  };
}

function checkHeader(header: Uint8Array, level: FeatureLevel): void {
  const type = header[8]!;
  const name = frameNames[type];
  if (name === undefined) return;
  // Later releases skip the added fields that they don't know.
  const hasUnknownFields = level === 1 && type >= FrameType.PreVote && header[10] !== 0;
  if (level >= KNOWN_FROM[name] && !hasUnknownFields) return;
  const what = hasUnknownFields ? `${name} with added fields` : name;
  throw new Violation('S23', `a member of feature level ${level} gets the frame ${what}`);
}
