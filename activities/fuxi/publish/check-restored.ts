import { DAY_MS } from '../../../services/base/units.ts';
import type { StoredRows, TableDestination } from '../../../services/fuxi/tables-contract.ts';
import { untracedRowsProblem } from '../../../services/odps/core/batches.ts';
import { jobTableName } from '../../../services/odps/core/table-name.ts';
import { refuse } from '../failures.ts';
import type { FuxiServices } from '../services.ts';

/** A confirmation in `cleared` holds until the period's next append, and for a day at most, so that it does not cover a later restore. */
export async function withoutExpiredClearance(
  { findAppendTimes }: Pick<FuxiServices, 'findAppendTimes'>,
  destination: TableDestination,
): Promise<TableDestination> {
  const { clearedAtMs, ...plain } = destination;
  if (clearedAtMs === undefined || clearedAtMs > Date.now() || clearedAtMs + DAY_MS < Date.now()) return plain;
  const { table, batch, supersedes = [] } = plain;
  const appendedAtMs = await findAppendTimes(jobTableName(table));
  return [batch!, ...supersedes].some((each) => (appendedAtMs.get(each) ?? 0) > clearedAtMs) ? plain : destination;
}

/**
 * Refuses an append whose earlier rows may have been restored in SQL: their files are gone, and the table has got files without a batch since the
 * first of the lost batches was appended. Older ones can't be a copy of it. Failure: InvalidJob.
 */
export async function assertNotRestored(
  { pangu, findAppendTimes }: Pick<FuxiServices, 'pangu' | 'findAppendTimes'>,
  { table, batch, supersedes = [], clearedAtMs }: TableDestination,
  { files }: StoredRows,
): Promise<void> {
  const untraced = files.filter((file) => file.batch === undefined);
  if (batch === undefined || clearedAtMs !== undefined || untraced.length === 0) return;
  const lost = await findAppendTimes(jobTableName(table));
  for (const file of files) lost.delete(file.batch!);
  const repeated = [batch, ...supersedes].find((each) => lost.has(each));
  if (repeated === undefined) return;
  const firstMs = [...lost.values()].reduce((a, b) => Math.min(a, b));
  for (const { path } of untraced.toReversed())
    if ((await pangu.stat(path)).modifiedAtMs >= firstMs) throw refuse('InvalidJob', untracedRowsProblem(table, repeated, Date.now()));
}
