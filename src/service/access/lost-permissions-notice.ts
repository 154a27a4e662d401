import { type FeatureLevel, LEVEL_WITH } from '../../base/log/feature-level.ts';
import { Permissions } from '../../kv/access/permissions.ts';
import type { Account } from '../../kv/access/users.ts';
import type { Timer } from '../../platform/clock.ts';
import type { LogLine } from '../../platform/log.ts';
import { commands } from '../../protocol/commands/command-table.ts';
import type { ServiceContext } from '../service-context.ts';

/** From this feature level on, INFO is in the ACL category @dangerous, and COMMAND, WAIT and others are
 *  in @connection. */
const LEVEL: FeatureLevel = 7;
const LOOK_MS = 1000;
/** The most users that the warning names. A cluster can have thousands of users with the same rules. */
const NAMED_USERS_MAX = 20;

/**
 * Warns about users whose rules forbid more at feature level 7 than before, such as `-@dangerous`. A node
 * that starts in a cluster below that level warns once, as soon as it knows the users. So the first node
 * of a rolling upgrade warns before any user has lost anything.
 */
export class LostPermissionsNotice {
  private readonly context: ServiceContext;
  private timer: Timer | null = null;

  constructor(context: ServiceContext) {
    this.context = context;
  }

  start(): void {
    const { clusterLevel, featureLevel } = this.context.view;
    if (clusterLevel >= LEVEL_WITH.users && clusterLevel < LEVEL && featureLevel >= LEVEL)
      this.check();
  }

  close(): void {
    this.timer?.cancel();
  }

  private check(): void {
    const { machine, options, view } = this.context;
    if (!view.isCurrent) {
      this.timer = options.clock.timer(options.clock.now() + LOOK_MS, () => this.check());
      return;
    }
    const line = lostPermissions(machine.users.all());
    if (line !== null) options.log(line);
  }
}

/** The warning about the users that lose commands; null if no user does. */
export function lostPermissions(accounts: readonly Account[]): LogLine | null {
  const lostByRules = new Map<string, readonly string[]>();
  const affected = accounts.flatMap(({ name, permissions: { user } }) => {
    const rules = user.commands.join(' ');
    const lost = lostByRules.get(rules) ?? lostCommands(user);
    lostByRules.set(rules, lost);
    return lost.length === 0 ? [] : [{ name, lost }];
  });
  if (affected.length === 0) return null;
  const named = affected.slice(0, NAMED_USERS_MAX);
  const remedies = named.map(({ name, lost }) => `"ACL SETUSER ${name} +${lost.join(' +')}"`);
  const others = affected.length - named.length;
  return {
    level: 'warn',
    event: 'permissions-lost',
    message:
      'Once all nodes run version 0.7 or newer, INFO counts as @dangerous, and COMMAND, WAIT, ASKING, ' +
      'READONLY and READWRITE as @connection. Some users lose commands by that. To let them keep these, ' +
      `send ${remedies.join(', ')}${others > 0 ? `, and the like for ${others} more users` : ''}`,
    fields: { users: named.map(({ name }) => name).join(','), count: affected.length },
  };
}

/** The commands that the user loses, named as in ACL rules. If all subcommands of a command are lost,
 *  only the command is listed. */
function lostCommands(user: Permissions['user']): readonly string[] {
  const [before, after] = [new Permissions(user, LEVEL - 1), new Permissions(user, LEVEL)];
  const lost = commands.filter((spec) => before.mayRun(spec) && !after.mayRun(spec));
  const names = lost.map(({ name }) => {
    const word = name.split('|')[0]!;
    const family = commands.filter((spec) => spec.name.split('|')[0] === word);
    return family.every((spec) => before.mayRun(spec)) ? word : name;
  });
  return [...new Set(names)].sort();
}
