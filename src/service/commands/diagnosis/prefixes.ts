import { parseDigits } from '../../../base/numbers/digits.ts';
import { bulk, type ErrorReply, error, type Reply } from '../../../base/replies/reply.ts';
import { SURVEY_MS_PER_TURN, SURVEY_STEPS_PER_TURN } from '../../../base/shares.ts';
import type { Permissions } from '../../../kv/access/permissions.ts';
import { notLoggedIn } from '../../../protocol/errors.ts';
import {
  PREFIXES_MS_MAX,
  PREFIXES_ROWS_MAX,
  type PrefixReport,
} from '../../../protocol/prefixes.ts';
import type { ConnectedClient, ConnectionHandler, Services } from '../../caller/client.ts';
import type { Measurement } from '../../load/measurements.ts';
import { type Steps, Survey } from '../../prefixes/survey.ts';
import type { Deferred } from '../../requests/deferred-reply.ts';
import { catchingUp } from '../../requests/refusals.ts';
import { asciiJson } from '../../timing/explanation.ts';
import { programOf } from '../gateway/program-address.ts';

/** Each survey holds a few megabytes at most. */
const SURVEYS_MAX = 2;

const badDuration = error(`ERR the duration must be between 0 and ${PREFIXES_MS_MAX} milliseconds`);
const badRows = error(`ERR the number of rows must be between 1 and ${PREFIXES_ROWS_MAX}`);
const tooMany = error(`ERR this node already runs PREFIXES ${SURVEYS_MAX} times; try again later`);
const changedUser = error("ERR the user's permissions have changed during PREFIXES; try again");

type Parts = 'clock' | 'gateways' | 'measurements';

/** The running surveys of each node. */
const running = new WeakMap<Services<Parts>['measurements'], Set<SurveyReply>>();

/** `PREFIXES milliseconds rows` */
export const prefixes: ConnectionHandler<Parts, ConnectedClient> = (caller, services, args) => {
  const [durationMs, rows] = [parseDigits(args[1]!), parseDigits(args[2]!)];
  if (durationMs === null || durationMs > PREFIXES_MS_MAX) return badDuration;
  if (rows === null || rows < 1 || rows > PREFIXES_ROWS_MAX) return badRows;
  const { permissions } = caller;
  if (permissions === null) return notLoggedIn;
  const surveys = running.get(services.measurements) ?? new Set();
  running.set(services.measurements, surveys);
  if (surveys.size >= SURVEYS_MAX) return tooMany;
  const reply = new SurveyReply(caller, permissions, services, surveys, durationMs, rows);
  if (caller.socket.hasInputEnded) reply.endWait();
  return reply;
};

/** Runs a survey in short slices, one for each turn. It ends with its connection. */
class SurveyReply implements Deferred {
  readonly isBlocking = true;
  private readonly caller: ConnectedClient;
  private readonly permissions: Permissions;
  private readonly services: Services<Parts>;
  private readonly surveys: Set<SurveyReply>;
  private readonly survey: Survey;
  private readonly steps: Steps<PrefixReport>;
  /** Only the leader of this term sees all writes; null if the node doesn't lead. */
  private readonly ledTerm: number | null;
  private measurement: Measurement | null = null;
  /** The end of the pause between two counts; null while the survey works. */
  private pausedUntilMs: number | null = null;
  private instead: ErrorReply | null = null;

  constructor(
    caller: ConnectedClient,
    permissions: Permissions,
    services: Services<Parts>,
    surveys: Set<SurveyReply>,
    durationMs: number,
    rows: number,
  ) {
    const { clock, gateways, machine, measurements, view } = services;
    this.caller = caller;
    this.permissions = permissions;
    this.services = services;
    this.surveys = surveys.add(this);
    this.ledTerm = view.role === 'leader' ? view.term : null;
    this.survey = new Survey({
      machine,
      permissions,
      now: () => clock.now(),
      programOf: (client) => programOf(client, gateways),
      watchWrites: (writers) => {
        this.measurement = { add: (sample) => writers.add(sample), stop: () => this.abandon() };
        measurements.begin(this.measurement);
      },
    });
    this.steps = this.survey.run(durationMs, rows);
  }

  get isWork(): boolean {
    return this.pausedUntilMs === null;
  }

  get wakeAtMs(): number {
    return this.pausedUntilMs ?? Number.POSITIVE_INFINITY;
  }

  proceed(nowMs: number): Reply | null {
    if (this.pausedUntilMs !== null) {
      if (nowMs >= this.pausedUntilMs) this.pausedUntilMs = null;
      return null;
    }
    const reply = this.instead ?? this.work();
    if (reply !== null) this.abandon();
    return reply;
  }

  private work(): Reply | null {
    const { clock, machine, view } = this.services;
    if (machine.hasDroppedKeys) return catchingUp(view);
    if (this.caller.permissions?.user !== this.permissions.user) return changedUser;
    const untilMs = clock.now() + SURVEY_MS_PER_TURN;
    for (let steps = 0; steps < SURVEY_STEPS_PER_TURN && clock.now() < untilMs; steps++) {
      const step = this.steps.next();
      if (step.done) return this.replyWith(step.value);
      if (step.value === undefined) continue;
      this.pausedUntilMs = step.value;
      break;
    }
    return null;
  }

  private replyWith(report: PrefixReport): Reply {
    const { role, term } = this.services.view;
    const hasLed = role === 'leader' && term === this.ledTerm;
    const rows = hasLed ? report.rows : report.rows.map((row) => ({ ...row, writers: null }));
    return bulk(asciiJson({ ...report, rows }));
  }

  endWait(instead: ErrorReply | null = null): void {
    this.instead ??= instead;
    this.pausedUntilMs = null;
    this.survey.hurry();
  }

  abandon(): void {
    this.surveys.delete(this);
    if (this.measurement !== null) this.services.measurements.end(this.measurement);
    this.measurement = null;
  }
}
