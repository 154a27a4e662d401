import { listed } from '../../base/texts.ts';
import { leaderAmong, type MemberReport } from '../../client/members/member-reports.ts';
import { isWrongClock, wrongClockText } from '../../protocol/cluster-time.ts';
import { DIAL_ERROR_TEXTS } from '../../protocol/dial-error.ts';
import { problemText } from '../../protocol/problems.ts';
import { distinctSlowCommands, slowCommandLine } from './slow-commands.ts';

/** The problems of all members with their advice, and what the leader has noticed about the others. */
export function problemHints(reports: readonly MemberReport[]): readonly string[] {
  const problems = reports.flatMap(({ status }) => status.problems ?? []);
  const time = leaderAmong(reports)?.time;
  // Only a time that a majority confirms can prove a clock wrong.
  const wrongClocks = time?.condition === 'ok' ? time.clocks.filter(isWrongClock) : [];
  return [
    ...problems.map(problemText),
    ...slowCommandHints(reports),
    ...(problems.length > 0 ? [] : reports.flatMap(slowVoteHints)),
    ...wrongClocks.map((clock) => `${wrongClockText(clock)}.`),
  ];
}

function slowCommandHints(reports: readonly MemberReport[]): readonly string[] {
  const all = reports.flatMap(({ details, status }) =>
    (details?.slowCommands ?? []).map((long) => ({ ...long, node: status.name ?? status.address })),
  );
  const lines = distinctSlowCommands(all).map(slowCommandLine);
  const advice =
    'All other clients wait for such a command. "dkvs slowlog get" and "dkvs top" show keys.';
  return lines.length === 0 ? [] : [...lines, advice];
}

function slowVoteHints({ details, status }: MemberReport): readonly string[] {
  const tookMs = details?.slowVotesMs ?? null;
  if (tookMs === null) return [];
  return [
    `The votes for ${status.name} took ${tookMs} ms to arrive: the other members are distant, or their disks were slow.`,
  ];
}

/**
 * Names the members that run, but that a member without a leader has no connection with. Unless they
 * know another reason, the way between their peer ports is blocked.
 * @returns null if there are none
 */
export function peerPortHint(reports: readonly MemberReport[]): string | null {
  const simulated = reports.filter(({ details }) => details?.simulatedPartition === true);
  if (simulated.length > 0) {
    const names = simulated.map(({ status }) => status.name ?? status.address);
    return `A simulated partition cuts off ${listed(names)}. Press Reconnect in the live page, or run "dkvs cluster reconnect ${names[0]}".`;
  }
  // These problems already explain why a node lacks connections.
  const causes = ['files-missing', 'certificate-server-only'];
  const running = reports.filter(
    ({ details, status }) =>
      details !== null && !status.problems?.some(({ code }) => causes.includes(code)),
  );
  const leaderless = running.filter(({ status }) => status.leader === null);
  const hasCut = (a: MemberReport, b: MemberReport) =>
    leaderless.includes(a) && a.details!.unreachedVoters?.includes(b.status.name ?? '') === true;
  const cut = running.filter((a) => running.some((b) => hasCut(a, b) || hasCut(b, a)));
  if (cut.length === 0) return null;
  const refusals = new Set(cut.flatMap(({ details }) => details!.peerRefusals ?? []));
  if (refusals.size > 0) return [...refusals].map((text) => `${text}.`).join(' ');
  const ports = cut.map(({ details, status }) => `${status.name} (${details!.peerPort})`);
  const alone = cut.filter((member) => leaderless.includes(member));
  const blamed = alone.length === 1 ? `${alone[0]!.status.name} is cut off. ` : '';
  return (
    blamed +
    `These members run, but lack connections between their peer ports: ${listed(ports)}. Open those ports ` +
    'in the firewall, in both directions. If they are open, the logs of the nodes say why they fail.'
  );
}

/** A node whose certificate has expired can't be asked for its problems. @returns null if there is
 *  none */
export function expiryHint(reports: readonly MemberReport[]): string | null {
  const expired = reports.filter(({ error }) => error === DIAL_ERROR_TEXTS.expired);
  if (expired.length === 0) return null;
  return (
    `Renew the certificate of ${listed(expired.map(({ status }) => status.name ?? status.address))} with ` +
    'its authority (if DKVS issued it: "dkvs certificates DIR --renew"), as docs/operating/security.md describes. Running nodes load the new file. ' +
    "If it should be valid, check this machine's clock."
  );
}
