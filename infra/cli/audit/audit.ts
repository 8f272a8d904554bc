import type { Command } from 'commander';
import { auditService, RECORDS_PER_CALL_MAX, RETENTION_DAYS_MAX, type StoredRecord } from '../../../services/audit/contract.ts';
import type { ServiceClient } from '../../../services/kuafu/contract.ts';
import { SHENNONG_SERVICE } from '../../../services/shennong/contract.ts';
import { type ClusterConnection, onCluster } from '../../connect/cluster.ts';
import { say, UsageError } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { renderTable, right } from '../../terminal/table.ts';
import { formatCount, formatTime, quantity } from '../../terminal/units.ts';
import { positiveNumber } from '../shared/arguments.ts';
import { parseSince } from '../shared/since.ts';
import { verb } from '../shared/verb.ts';

interface AuditOptions extends VerbOptions {
  user?: string;
  since: string;
  until?: string;
  refused?: boolean;
  limit: number;
}

/** The command holds all records in memory. */
const LIMIT_MAX = 100_000;

export function register(program: Command): void {
  const audit = verb(
    program,
    'audit',
    "show the audit log: logins, reads, changes and refusals of all clients. Only an administrator sees others' records",
    'feitian audit --user alice --since 7d',
    'feitian audit --refused --json',
  )
    .option('--user <name>', 'only this user, with their delegated keys and access keys; or the id or fingerprint of one key')
    .option('--since <time>', 'such as 7d, 10:30 or "2026-12-21 10:30"', '24h')
    .option('--until <time>', 'written like --since (default: now)')
    .option('--refused', 'leave out what was allowed')
    .option('--limit <number>', `show only the newest records, at most ${LIMIT_MAX}`, positiveNumber, 1_000)
    .run(onCluster, readRecords, recordTable);

  verb(
    audit.enablePositionalOptions(),
    'retention [days]',
    'show or set how many days the audit log keeps its records. Older ones are deleted within an hour',
    'feitian audit retention 365',
  ).run(onCluster, retention, ({ days }) => `records are kept for ${quantity(days, 'day')}`);
}

const auditOf = ({ cluster, kuafu }: ClusterConnection): ServiceClient<typeof auditService> =>
  kuafu.service(auditService, `nuwa://${cluster.name}/${SHENNONG_SERVICE}/`);

async function retention(connection: ClusterConnection, text: string | undefined): Promise<{ days: number }> {
  if (text === undefined) return auditOf(connection).retention({});
  const days = Number(/^(\d+)d?$/.exec(text)?.[1]);
  if (!(days >= 1 && days <= RETENTION_DAYS_MAX)) throw new UsageError(`"${text}" is not a number of days from 1 to ${RETENTION_DAYS_MAX}`);
  return auditOf(connection).setRetention({ days });
}

/** @returns the oldest record first */
async function readRecords(connection: ClusterConnection, { user, since, until, refused, limit }: AuditOptions): Promise<StoredRecord[]> {
  if (limit > LIMIT_MAX) throw new UsageError(`--limit is at most ${LIMIT_MAX}; read more in parts, with --since and --until`);
  const query = { user, sinceMs: Math.max(0, parseSince(since)), onlyRefused: refused };
  const end = until === undefined ? undefined : { atMs: parseSince(until, '--until'), id: '' };
  if (end && end.atMs <= query.sinceMs) throw new UsageError(`--until must be after --since, which is ${formatTime(query.sinceMs)}`);
  const audit = auditOf(connection);
  const found: StoredRecord[] = [];
  while (found.length <= limit) {
    const { records } = await audit.list({ ...query, before: found.at(-1) ?? end, limit: RECORDS_PER_CALL_MAX }, { timeoutMs: 60_000 });
    found.push(...records);
    if (records.length < RECORDS_PER_CALL_MAX) break;
  }
  if (found.length > limit) say(`these are the newest ${formatCount(limit)} records; for older ones, use --limit or --until`);
  return found.slice(0, limit).reverse();
}

function recordTable(records: readonly StoredRecord[]): string {
  if (records.length === 0) return 'there are no such records';
  return renderTable(
    ['time', 'user', 'from', 'entrance', 'outcome', right('count'), 'action', 'resource'],
    records.map(({ atMs, user, owner, address, entrance, outcome, count, action, resource, reason }) => [
      formatTime(atMs),
      owner ? `${user} (${owner})` : user || '-',
      address || '-',
      entrance,
      outcome,
      formatCount(count),
      action,
      reason ? `${resource} (${reason})`.trimStart() : resource,
    ]),
  );
}
