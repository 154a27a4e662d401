import { utf8Decode } from '../../base/bytes/utf8.ts';
import type { TimeReport } from '../../protocol/cluster-time.ts';
import type { LateCommits } from '../../protocol/late-commits.ts';
import type { GatewayStatus, LongCommand, MemoryStatus, Status } from '../../protocol/status.ts';

/** The names of the fields of `Shape` that hold a `Value` or null. */
export type FieldOf<Shape, Value> = string &
  { [Name in keyof Shape]-?: NonNullable<Shape[Name]> extends Value ? Name : never }[keyof Shape];

type ItemOf<List> = List extends readonly (infer Item)[] ? Item : never;

/**
 * A reply to STATUS, or an object in it. The compiler checks the name and the type of each field against
 * protocol/status.ts. A missing field reads as null.
 */
export class NodeStatus<Shape = Status> {
  private readonly fields: ReadonlyMap<string, unknown>;

  constructor(fields: object) {
    this.fields = new Map(Object.entries(fields));
  }

  /** Parses a reply to STATUS. @throws SyntaxError or TypeError if it isn't the reply of a node */
  static read(reply: Uint8Array): NodeStatus {
    return new NodeStatus(JSON.parse(utf8Decode(reply)));
  }

  /** The text in a field; null if the field is missing or empty. */
  text(name: FieldOf<Shape, string>): string | null {
    const value = this.fields.get(name);
    return typeof value === 'string' && value !== '' ? value : null;
  }

  count(name: FieldOf<Shape, number>): number | null {
    const value = this.fields.get(name);
    return typeof value === 'number' ? value : null;
  }

  flag(name: FieldOf<Shape, boolean>): boolean | null {
    const value = this.fields.get(name);
    return typeof value === 'boolean' ? value : null;
  }

  has(name: keyof Shape & string): boolean {
    return this.fields.has(name);
  }

  /** The objects in a field that holds a list. */
  list<Name extends FieldOf<Shape, readonly object[]>>(
    name: Name,
  ): readonly NodeStatus<ItemOf<Shape[Name]>>[] {
    const value = this.fields.get(name);
    return Array.isArray(value) ? value.map((item) => new NodeStatus(item)) : [];
  }

  /** The texts in a field that holds a list. */
  texts(name: FieldOf<Shape, readonly string[]>): readonly string[] | null {
    const value = this.fields.get(name);
    return Array.isArray(value) ? value.filter((item) => typeof item === 'string') : null;
  }

  object<Name extends FieldOf<Shape, object>>(
    name: Name,
  ): NodeStatus<NonNullable<Shape[Name]>> | null {
    const value = this.fields.get(name);
    return typeof value === 'object' && value !== null ? new NodeStatus(value) : null;
  }
}

/** A member of a cluster, as another one names it. */
export interface NamedMember {
  readonly name: string;
  readonly address: string;
  readonly announced?: string;
  /** Whether the member is a voter; null if that is unknown. */
  readonly vote: boolean | null;
}

export const membersIn = (status: NodeStatus): readonly NamedMember[] =>
  status.list('members').flatMap((member) => {
    const [name, address] = [member.text('name'), member.text('address')];
    if (name === null || address === null) return [];
    const announced = member.text('announced');
    return { name, address, vote: member.flag('vote'), ...(announced !== null && { announced }) };
  });

export function gatewaysIn(status: NodeStatus): readonly GatewayStatus[] {
  return status.list('gateways').map((gateway) => ({
    id: gateway.text('id') ?? '?',
    host: gateway.text('host') ?? '?',
    ip: gateway.text('ip') ?? '?',
    listen: gateway.text('listen') ?? '?',
    version: gateway.text('version') ?? '?',
    clients: gateway.count('clients') ?? 0,
  }));
}

export const slowCommandsIn = (status: NodeStatus): readonly LongCommand[] =>
  status.list('slowCommands').map((long) => ({
    script: long.text('script'),
    command: long.text('command'),
    ms: long.count('ms') ?? 0,
    agoMs: long.count('agoMs') ?? 0,
    user: long.text('user') ?? '?',
    client: long.text('client'),
    address: long.text('address'),
  }));

/** The time of the cluster in a reply to STATUS; null from followers. */
export function timeReportIn(status: NodeStatus): TimeReport | null {
  const time = status.object('time');
  if (time === null) return null;
  const condition = time.text('condition');
  return {
    condition: condition === 'unsettled' || condition === 'ahead' ? condition : 'ok',
    nowMs: time.count('nowMs') ?? 0,
    clocks: time
      .list('clocks')
      .map((clock) => ({ name: clock.text('name') ?? '?', aheadMs: clock.count('aheadMs') })),
  };
}

/** Null unless the node leads, and its commits are seconds late. */
export function lateCommitsIn(status: NodeStatus): LateCommits | null {
  const late = status.object('lateCommits');
  if (late === null) return null;
  const cause = late.text('cause');
  return {
    ms: late.count('ms') ?? 0,
    cause: cause === 'links' || cause === 'snapshot' ? cause : 'members',
    members: late.texts('members') ?? [],
  };
}

const ACCOUNT_FIELDS = [
  'limitBytes',
  'dataLimitBytes',
  'dataUsedBytes',
  'workLimitBytes',
  'clientsLimitBytes',
  'clientsUsedBytes',
  'nodeLimitBytes',
  'nodeUsedBytes',
] as const satisfies readonly (keyof MemoryStatus)[];

/** The size and use of each account of a node's memory. A figure is null if the node doesn't report it. */
export type MemoryAccounts = Readonly<Record<(typeof ACCOUNT_FIELDS)[number], number | null>>;

/** Null if the node has no memory limit. */
export function memoryAccountsIn(status: NodeStatus): MemoryAccounts | null {
  const memory = status.object('memory');
  if (memory === null) return null;
  return Object.fromEntries(
    ACCOUNT_FIELDS.map((name) => [name, memory.count(name)]),
  ) as MemoryAccounts;
}
