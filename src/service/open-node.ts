import type { Loading } from '../base/loading.ts';
import type { Failure } from '../replica/failure.ts';
import { Replica } from '../replica/replica.ts';
import { ClientService } from './client-service.ts';
import type { NodeOptions } from './options.ts';

/** Opens a node: a replica, and what serves its clients. */
export const openNode = (options: NodeOptions): Loading<Replica | Failure> =>
  Replica.open(options, (context) => new ClientService(context, options));
