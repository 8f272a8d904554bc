/**
 * Keeps the rows that dbt's `store_failures` has stored in a run that fails. They are held like the tables of a trial that nobody can promote, so the
 * rights on these tables apply, and they expire, give way to live data and are purged in the same way.
 */

import { ignoreCodes } from '../../../services/base/errors.ts';
import { sqlName } from '../../../services/datasets/client.ts';
import { jobDirectory } from '../../../services/fuxi/contract.ts';
import { type FailedTests, type RelationChange, splitTableName } from '../../../services/fuxi/duckdb-contract.ts';
import { TRIAL_DAYS } from '../../../services/fuxi/trials-contract.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { refuse } from '../failures.ts';
import type { FuxiServices } from '../services.ts';
import { trialPath } from '../trials/stored-trial.ts';
import type { DatabaseRequest } from './task-rights.ts';

const QUERIES_SHOWN_MAX = 10;

/** Idempotent. @returns the task's failure, which says how to read the rows */
export async function keepFailingRows(
  { pangu, sqlTables }: FuxiServices,
  { runId, task, job }: DatabaseRequest,
  { failure, failingRows }: FailedTests,
): Promise<Error> {
  const version = `${runId}.${task.name}`;
  const directory = jobDirectory(version);
  // The files expire with this entry.
  await pangu.writeFile(trialPath(version), '', { parents: true });
  await pangu.mkdir(directory, { recursive: true });
  const changes: (RelationChange & { changedBy: string })[] = [];
  for (const [i, { change }] of failingRows.entries())
    changes.push({ ...(await withMovedFiles(pangu, change, `${directory}/${i}`)), changedBy: runId });

  const restart = refuse('Conflict', 'a table of store_failures changed after the job read it', { details: [{ mayRestart: true }] });
  if ('outdated' in (await sqlTables.relations.stage({ owner: job.user, changes }, directory))) return restart;
  const names = changes.map(({ name }) => name);
  const { change } = await sqlTables.change([{ directory }]);
  if (typeof (await sqlTables.storeTrial(version, names, change)) === 'string') return restart;

  const queries = names.slice(0, QUERIES_SHOWN_MAX).map((name) => `from ${nameSql(name)} at (version => '${version}')`);
  return refuse('CheckFailed', [`${task.name}: ${failure}`, `For ${TRIAL_DAYS} days, SQL has the failing rows:`, ...queries].join('\n'));
}

/** The run's clean-up removes its own directory. */
async function withMovedFiles(pangu: PanguClient, change: RelationChange, prefix: string): Promise<RelationChange> {
  const { content } = change;
  if (content.kind !== 'table' || content.remove) throw refuse('PermissionDenied', `the failing rows of ${change.name} are no whole table`);
  const files = content.files.map((file, i) => ({ ...file, path: `${prefix}-${i}.parquet` }));
  for (const [i, { path }] of content.files.entries()) await pangu.rename(path, files[i]!.path).catch(ignoreCodes('ENOENT'));
  return { ...change, content: { kind: 'table', files } };
}

function nameSql(name: string): string {
  const { schema, table } = splitTableName(name);
  return [schema, table].map(sqlName).join('.');
}
