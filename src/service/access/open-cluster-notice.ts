import { LEVEL_WITH } from '../../base/log/feature-level.ts';
import type { Timer } from '../../platform/clock.ts';
import type { ServiceContext } from '../service-context.ts';

/** The pause between two checks. A node that has just started or joined may not know the users yet. */
const PAUSE_MS = 5000;

const message =
  'Anyone who reaches the client port can read and change everything, because clients need no login. ' +
  '--admin-password-file changes that only in a new cluster. Here, create an administrator with ' +
  '"ACL SETUSER admin on >PASSWORD allkeys allchannels allcommands", check that it can log in, and then ' +
  'send "ACL SETUSER default off"';

/** Warns once after the start if `default` can do everything, though the operator expects users. */
export class OpenClusterNotice {
  private readonly context: ServiceContext;
  private timer: Timer | null = null;

  constructor(context: ServiceContext) {
    this.context = context;
  }

  /** Starts the checks. Called once this node is a member of the cluster. */
  start(): void {
    if (this.context.options.expectsUsers === true) this.checkLater();
  }

  close(): void {
    this.timer?.cancel();
  }

  private checkLater(): void {
    const { clock } = this.context.options;
    this.timer = clock.timer(clock.now() + PAUSE_MS, () => this.check());
  }

  /** Logs the members that keep a new cluster from creating its first user, because they are missing or
   *  have an older build. */
  private reportBlockers(): void {
    const { options, view } = this.context;
    const names = view.levelBlockers(LEVEL_WITH.users).map(({ member }) => member.name);
    if (names.length === 0) return;
    options.log({
      level: 'warn',
      event: 'first-administrator',
      message: `No client can log in before the user admin exists. Start or upgrade ${names.join(', ')}`,
      fields: { waitingFor: names.join(',') },
      change: { about: 'first-administrator', state: names.join(',') },
    });
  }

  private check(): void {
    const { firstAdministrator, machine, options, view } = this.context;
    const { clusterLevel, commitIndex } = view;
    const isKnown = view.leader !== null && commitIndex > 0 && machine.lastApplied >= commitIndex;
    if (!isKnown || clusterLevel < LEVEL_WITH.users || firstAdministrator.isAwaited) {
      if (isKnown && firstAdministrator.isAwaited) this.reportBlockers();
      this.checkLater();
      return;
    }
    const { isOn, needsNoPassword } = machine.users.default.permissions.user;
    if (isOn && needsNoPassword) {
      options.log({ level: 'warn', event: 'open-cluster', message, fields: {} });
    }
  }
}
