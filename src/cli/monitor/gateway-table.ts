import type { MemberReport } from '../../client/members/member-reports.ts';
import type { GatewayStatus } from '../../protocol/status.ts';
import { type Io, paint } from '../output/io.ts';
import { table } from '../output/reply-format.ts';
import { cell } from './status-table.ts';

const HEADS = ['GATEWAY', 'IP', 'LISTEN', 'VERSION', 'CLIENTS', 'NODES'];
const NUMBERS = new Set([HEADS.indexOf('CLIENTS'), HEADS.indexOf('NODES')]);

/** An empty line, and a table of the gateways that any member knows. No lines if there are none. */
export function gatewayTable(io: Io, reports: readonly MemberReport[]): readonly string[] {
  const byId = new Map<string, { readonly gateway: GatewayStatus; readonly nodes: number }>();
  for (const gateway of reports.flatMap(({ status }) => status.gateways ?? []))
    byId.set(gateway.id, { gateway, nodes: (byId.get(gateway.id)?.nodes ?? 0) + 1 });
  if (byId.size === 0) return [];
  const rows = [...byId.values()]
    .map(({ gateway: { clients, host, ip, listen, version }, nodes }) => [
      ...[host, ip, listen, version],
      ...[clients, nodes].map(cell),
    ])
    .sort((a, b) => a.join(' ').localeCompare(b.join(' '), 'en', { numeric: true }));
  const [head, ...lines] = table([HEADS, ...rows], NUMBERS);
  return ['', paint(io, io.stdout, 'bold', head!), ...lines];
}
