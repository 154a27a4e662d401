import type { ReplicaContext } from '../replica/replica-context.ts';
import type { FirstAdministrator } from './access/first-administrator.ts';
import type { Measurements } from './load/measurements.ts';
import type { Subscriptions } from './messages/subscriptions.ts';
import type { NodeOptions } from './options.ts';
import type { SlowLog } from './timing/slow-log.ts';
import type { Traces } from './timing/traces.ts';

/** What all parts of the service of one node share. */
export interface ServiceContext extends ReplicaContext {
  readonly options: NodeOptions;
  readonly subscriptions: Subscriptions;
  readonly firstAdministrator: FirstAdministrator;
  readonly traces: Traces;
  readonly slowLog: SlowLog;
  readonly measurements: Measurements;
}
