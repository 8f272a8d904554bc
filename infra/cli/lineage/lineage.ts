/** `feitian lineage`: shows the inputs, the readers and the freshness of a path or table. */

import type { Command } from 'commander';
import { statesClient } from '../../../services/repair/client.ts';
import { tablesIn, withStatuses } from '../../../services/repair/core/late-records.ts';
import type { LineageAnswer } from '../../../services/repair/question-contract.ts';
import type { ClusterConnection } from '../../connect/cluster.ts';
import { onCluster } from '../../connect/cluster.ts';
import { readStatuses } from '../../connect/statuses.ts';
import { say, UsageError } from '../../terminal/action.ts';
import { sanitizeText } from '../../terminal/sanitize.ts';
import { verb } from '../shared/verb.ts';
import { lineageText } from './lineage-view.ts';

/** The timeout is long because the service lists the files of every input upstream of the target. */
const TIMEOUT_MS = 120_000;

export function register(program: Command): void {
  verb(
    program,
    'lineage <path-or-table> [column=value...]',
    'show what a file, directory, table or partition was made from, what was made of it, and whether it is stale',
    'feitian lineage /reports/2026-03-14',
    'feitian lineage totals day=2026-03-14',
  ).run(onCluster, readLineage, lineageText);
}

async function readLineage(connection: ClusterConnection, location: string, values: string[]): Promise<LineageAnswer> {
  const { kuafu, cluster } = connection;
  const target = { location, partition: parsePartition(values) };
  const { scheduleProblem, ...lineage } = await statesClient(kuafu, cluster.name).describe(target, { timeoutMs: TIMEOUT_MS });
  if (scheduleProblem)
    say(`warning: these states are about data alone, because the schedules can't be read: ${sanitizeText(scheduleProblem)}`);
  const { tables, problem } = await readStatuses(connection, { tables: tablesIn(lineage) });
  if (problem) say(`warning: tables may be late: ${sanitizeText(problem)}`);
  return withStatuses(lineage, tables);
}

function parsePartition(values: readonly string[]): Record<string, string> {
  const partition = new Map<string, string>();
  for (const text of values) {
    const [, column, value] = /^([^=]+)=(.*)$/s.exec(text) ?? [];
    if (column === undefined) throw new UsageError(`${text} is not a partition like day=2026-03-14`);
    if (partition.has(column)) throw new UsageError(`give one value for ${column}`);
    partition.set(column, value!);
  }
  return Object.fromEntries(partition);
}
