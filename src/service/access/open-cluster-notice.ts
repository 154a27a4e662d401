import type { Timer } from '../../platform/clock.ts';
import type { ServiceContext } from '../service-context.ts';

/** The pause between two checks. A node that has just started or joined may not know the users yet. */
const PAUSE_MS = 5000;

const OPENED =
  'Clients need no login, because an administrator has left the user default on. To close the cluster, ' +
  'send "ACL SETUSER default off"';

const nameTaken = (name: string): string =>
  `This node refuses anonymous clients, but can't close the cluster: the user ${name} exists, and isn't ` +
  'an administrator. Restart the node with a new name in --admin-user';

const NOT_LEADING =
  'This node refuses anonymous clients, but the cluster is open until a node with --admin-password-file ' +
  'leads. Restart the other nodes with that setting';

/** Warns if the cluster serves anonymous clients, though the operator expects users. */
export class OpenClusterNotice {
  private readonly context: ServiceContext;
  private timer: Timer | null = null;
  /** Whether an earlier check has found the node's state current. */
  private hasWaited = false;

  constructor(context: ServiceContext) {
    this.context = context;
  }

  /** Starts the checks. Called once this node is a member of the cluster. */
  start(): void {
    const { adminPassword = null, failureWithoutUsers } = this.context.options;
    if (adminPassword !== null || failureWithoutUsers !== undefined) this.checkLater();
  }

  close(): void {
    this.timer?.cancel();
  }

  private checkLater(): void {
    const { clock } = this.context.options;
    this.timer = clock.timer(clock.now() + PAUSE_MS, () => this.check());
  }

  private check(): void {
    const { firstAdministrator, machine, view } = this.context;
    const { isAwaited, isNameTaken, name } = firstAdministrator;
    if (!view.isCurrent || isAwaited) this.checkLater();
    if (!view.isCurrent) return;
    if (!isAwaited) {
      if (machine.users.admitAnonymous) this.warn(OPENED);
    } else if (isNameTaken) this.warn(nameTaken(name));
    // In a new cluster, every node waits for the leader's entry for a moment.
    else if (view.role !== 'leader' && this.hasWaited) this.warn(NOT_LEADING);
    this.hasWaited = true;
  }

  private warn(message: string): void {
    const change = { about: 'open-cluster', state: message };
    this.context.options.log({ level: 'warn', event: 'open-cluster', message, fields: {}, change });
  }
}
