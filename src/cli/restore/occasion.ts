import { randomBytes } from 'node:crypto';
import { SCALE_BEGINS_MS } from '../../backup/restore/first-revision.ts';
import type { RestoreChoices } from '../../backup/restore/identity.ts';
import { usageError } from '../../nodejs/exit.ts';
import { type OptionSpec, option } from '../../nodejs/settings/options.ts';
import type { Settings } from '../../nodejs/settings/settings.ts';

export const occasionOptions: readonly OptionSpec[] = [
  option('token TIME', 'the current time in UTC, the same on every host'),
  option('above REVISION', 'keep new revisions above this one, whatever the clock says'),
];

/** The upper limit for --above: the highest number that `Settings.count` can parse. */
const ABOVE_MAX = 10 ** 15 - 1;
/** An older token was probably copied from an earlier restore. */
const TOKEN_AGE_MAX_MS = 12 * 3_600_000;
/** A later token would put this restore above the next one. */
const TOKEN_AHEAD_MAX_MS = 60_000;
/** What `date +%s` prints. */
const SECONDS = /^\d{10}$/;
const TIME = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z$/;

/**
 * What distinguishes this restore from all others, in its cluster id and its revisions. One command can
 * take that from the clock. Several hosts don't communicate, so only the operator can give it to them.
 * @param hasOtherHosts whether other members are restored by commands of their own
 * @throws CliError
 */
export function occasionOf(
  settings: Settings,
  hasOtherHosts: boolean,
  nowMs = Date.now(),
): Pick<RestoreChoices, 'token' | 'above' | 'timeMs'> {
  const token = settings.has('token') ? settings.text('token') : '';
  const above = settings.has('above') ? settings.count('above', 0, ABOVE_MAX) : 0;
  const tokenMs = SECONDS.test(token)
    ? Number(token) * 1000
    : (TIME.test(token) && Date.parse(token)) || null;
  const timeMs = tokenMs ?? (hasOtherHosts ? null : nowMs);
  const remedy = `pass --token ${new Date(nowMs).toISOString().replace(/\.\d+/, '')} on every host`;
  if (hasOtherHosts && token === '') {
    throw usageError(
      'the members need one --token, or a second restore would get the same cluster id and fencing tokens',
      remedy,
    );
  }
  if (timeMs !== null && timeMs > nowMs + TOKEN_AHEAD_MAX_MS) {
    throw usageError(
      `--token ${token} isn't the current time, so a later restore could repeat its fencing tokens`,
      remedy,
    );
  }
  // With a revision in --above, the operator vouches for the revisions, and the token may be any text.
  if (above === 0) {
    if (nowMs < SCALE_BEGINS_MS) {
      throw usageError(
        "this machine's clock is years behind, so fencing tokens could go back",
        'set the clock',
      );
    }
    if (timeMs === null || timeMs < nowMs - TOKEN_AGE_MAX_MS) {
      throw usageError(
        `--token ${token} isn't the current time, so the fencing tokens of an earlier restore could repeat`,
        remedy,
      );
    }
  }
  return { token: token || randomBytes(16).toString('hex'), above, timeMs };
}
