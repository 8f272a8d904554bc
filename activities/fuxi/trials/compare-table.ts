/** Chooses the rows of a SQL table that a diff compares. It reads no more than can differ. */

import { isDeepStrictEqual } from 'node:util';
import { quoted, quotedName } from '../../../services/base/sql-quote.ts';
import type { DiffSide } from '../../../services/fuxi/core/diff/diff-query.ts';
import { BATCH_COLUMN, type TriedTable } from '../../../services/fuxi/tables-contract.ts';
import type { Comparison } from './compare-directory.ts';
import type { StoredTrial } from './stored-trial.ts';

const targetsOf = ({ targets }: StoredTrial, table: string): StoredTrial['targets'] =>
  targets.filter(({ output }) => output.location === table);

const referenceOf = (table: string, version: string): string =>
  `${table.split('.').map(quotedName).join('.')} at (version => '${version}')`;

/** @param baseline a trial whose table counts in place of the published one */
export function compareTable(trial: StoredTrial, table: TriedTable, baseline?: StoredTrial): Comparison {
  const { name, before } = table;
  const loads = targetsOf(trial, name);
  const { keys, key = keys?.[name] } = trial.rows[loads[0]!.task]!;
  const partitionColumns = loads.length > 1 ? Object.keys(loads[0]!.output.partition!) : [];
  const other = baseline?.tables.find((each) => each.name === name);
  const diff = { name, isNew: !before && !other };
  const earlier = other?.after ?? before;
  if (earlier?.query !== undefined || table.after.query !== undefined) return compareView(diff, earlier, table.after);
  return {
    diff,
    key: key && [...new Set([...partitionColumns, ...key])],
    sides:
      baseline && other && !isAsPublished(other, baseline, trial)
        ? betweenTrials(baseline, other, trial, table)
        : againstPublished(trial, table),
  };
}

/** A view has no rows of its own, so only its columns and its query are compared. */
function compareView(diff: Comparison['diff'], before: TriedTable['before'], after: TriedTable['after']): Comparison {
  const wasView = before?.query !== undefined;
  const change = after.query === undefined ? 'was a view' : wasView ? 'has another query' : 'was a table';
  const view = !before || before.query === after.query ? 'view' : change;
  return { diff: { ...diff, view }, sides: [{ columns: before?.columns ?? [] }, { columns: after.columns }] };
}

function againstPublished({ publish: { runId } }: StoredTrial, { name, before, after }: TriedTable): DiffSide[] {
  const sideOf = ({ columns, files }: TriedTable['after'], only: string): DiffSide => ({
    columns,
    from: files > 0 ? referenceOf(name, `${runId} ${only}`) : undefined,
  });
  return [before ? sideOf(before, 'removed') : { columns: [] }, sideOf(after, 'added')];
}

/** Whether the baseline leaves the table as the trial has found it. */
function isAsPublished({ name, before, after }: TriedTable, baseline: StoredTrial, trial: StoredTrial): boolean {
  const versionsOf = (each: StoredTrial): unknown[] => targetsOf(each, name).map(({ output, version }) => [output, version]);
  return after.files === 0 && isDeepStrictEqual(before, after) && isDeepStrictEqual(versionsOf(baseline), versionsOf(trial));
}

function betweenTrials(baseline: StoredTrial, other: TriedTable, trial: StoredTrial, { name, after }: TriedTable): DiffSide[] {
  const conditions = [...targetsOf(baseline, name), ...targetsOf(trial, name)].map(({ output }) => conditionOf(output.partition));
  const filter = conditions.includes('') ? '' : ` where ${[...new Set(conditions)].join(' or ')}`;
  return [
    { columns: other.after.columns, from: referenceOf(name, baseline.publish.runId) + filter },
    { columns: after.columns, from: referenceOf(name, trial.publish.runId) + filter },
  ];
}

const conditionOf = (partition: Record<string, string> = {}): string =>
  Object.entries(partition)
    .filter(([column]) => column !== BATCH_COLUMN)
    .map(([column, value]) => `${quotedName(column)} = ${quoted(value)}`)
    .join(' and ');
