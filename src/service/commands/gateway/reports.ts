import { byteString } from '../../../base/bytes/bytes.ts';
import { parseDigits } from '../../../base/numbers/digits.ts';
import { OK } from '../../../base/replies/reply.ts';
import { notLoggedIn, syntaxError } from '../../../protocol/errors.ts';
import { COPIES_MAX, parseAnswers, parseBuffers } from '../../../protocol/gateway-reports.ts';
import { UNKNOWN_COMMAND } from '../../../protocol/top.ts';
import type { ConnectionHandler, ListedClient } from '../../caller/client.ts';
import { namesInProfile } from './connection-state.ts';
import { programOf } from './program-address.ts';

// The node's side of protocol/gateway-reports.ts.

type Handler = ConnectionHandler<'errors' | 'gateways' | 'measurements', ListedClient>;

/** A gateway reports four times a second. Older answers are from an outage, and no part of the load. */
const RECENT_MS = 1000;

/** A probe has no login. Its reports count while a client of the same trunk has one. */
export const mayReport = ({ identity, isInUse }: ListedClient): boolean =>
  identity.account !== null || isInUse;

export const again: Handler = (client, _services, [word, number]) => {
  const copies = word === undefined || word.length > COPIES_MAX ? '' : byteString(word);
  const count = number === undefined ? 1 : parseDigits(number);
  if (!/^[0-3]+$/.test(copies) || !count || client.gateway === null) return syntaxError;
  client.activity.sent.expectCopies(copies, count);
  return OK;
};

export const answered: Handler = (client, services, [age, ...rows]) => {
  const ageMs = age === undefined ? null : parseDigits(age);
  if (ageMs === null) return syntaxError;
  if (!mayReport(client)) return notLoggedIn;
  const isLate = ageMs > RECENT_MS;
  for (const row of parseAnswers(rows)) {
    const { code, count } = row;
    const command = row.command || UNKNOWN_COMMAND;
    const program = programOf(
      {
        remote: client.remote,
        gateway: { clientId: 0, program: row.program },
        isInternal: false,
        isBesideUsers: true,
        identity: { name: row.user, account: row },
        settings: namesInProfile(row.profile),
      },
      services.gateways,
    );
    const errors = { ...program, command, code, reason: '', count };
    if (code !== '') services.errors.add(services.now(), errors, isLate ? 'late' : null);
    else if (!isLate) services.measurements.reported(program, command, count);
  }
  return OK;
};

export const buffers: Handler = (client, { gateways }, args) => {
  if (!mayReport(client)) return notLoggedIn;
  gateways.noteBuffers(client.remote, parseBuffers(args));
  return OK;
};
