/** Reads the rows of a small table into the workflow: for the job's result, for checks, or as the values of `forEach`. */
import { formatBytes } from '../../../services/base/units.ts';
import type { InstanceValues, JsonValue } from '../../../services/fuxi/contract.ts';
import { withoutExample } from '../../../services/fuxi/core/document/checks.ts';
import type { JobSecrets, TaskTable } from '../../../services/fuxi/core/plan/planned-job.ts';
import { planSplits } from '../../../services/fuxi/core/plan/splits.ts';
import type { Mask } from '../../../services/secrets/client.ts';
import { withHeartbeats } from '../../heartbeats.ts';
import { asJobFailure, refuse } from '../failures.ts';
import { versionsOf } from '../inputs/find-input.ts';
import { type FoundTable, findTaskTable } from '../inputs/find-tables.ts';
import { maskOf } from '../mask-secrets.ts';
import type { FuxiServices } from '../services.ts';

/** The values of 100 tasks fit a job's result, which has at most 2 MiB. */
const RESULT_BYTES_MAX = 16 * 1024;
const RESULT_ROWS_MAX = 1_000;
/** Maximum length of a failed check's message, which includes an example row. */
const PROBLEM_TEXT_MAX = 400;
/** A larger table is not fetched. */
const FILES_BYTES_MAX = 64 << 20;

export type { JobSecrets };

interface RowsRequest {
  runId: string;
  table: TaskTable;
  secrets: JobSecrets;
  /** The rows are the problems that checks have found. */
  isChecks: boolean;
}

/** The rows get into the job's history, so secrets are masked, and the examples of failed checks go to lineage. Failures: InvalidJob (too many rows), StorageFailed. */
export function createReadRows(services: FuxiServices) {
  return ({ runId, table, secrets, isChecks }: RowsRequest): Promise<InstanceValues[]> =>
    withHeartbeats(async () => {
      try {
        const found = await readSmallTable(services, await findTaskTable(services, runId, table), RESULT_ROWS_MAX);
        const mask = found?.length ? await maskOf(services, secrets) : undefined;
        const rows = found?.map((row) => masked(row, mask!) as InstanceValues);
        if (rows && isChecks) {
          const problems = rows.map(({ problem }) => Buffer.from(String(problem).slice(0, PROBLEM_TEXT_MAX)).toString());
          if (problems.length > 0) await services.runLog?.keepExamples(runId, table.task, problems);
          return problems.map((problem) => ({ problem: withoutExample(problem) }));
        }
        if (rows && Buffer.byteLength(JSON.stringify(rows)) <= RESULT_BYTES_MAX) return rows;
        const limits = `${RESULT_ROWS_MAX} rows and ${formatBytes(RESULT_BYTES_MAX)}`;
        throw refuse(
          'InvalidJob',
          `the rows of ${table.task} don't fit the job's result, which takes ${limits} of a task; give it an "output" instead`,
        );
      } catch (error) {
        throw asJobFailure(error, `reading the rows of ${table.task}`);
      }
    });
}

/** @returns undefined if the table has more than `rowsMax` rows, or is too large to fetch */
export async function readSmallTable(
  { sql }: FuxiServices,
  { files, reading }: FoundTable,
  rowsMax: number,
): Promise<InstanceValues[] | undefined> {
  if (files.length === 0) return [];
  if (files.reduce((sum, { size }) => sum + size, 0) > FILES_BYTES_MAX) return undefined;
  const whole = files.map((file) => ({ ...file, whole: true }));
  const rows = await sql.values({ ...planSplits(whole, 1).splits, ...versionsOf(files), table: reading }, rowsMax + 1);
  return rows.length > rowsMax ? undefined : rows;
}

function masked(value: JsonValue, mask: Mask): JsonValue {
  if (Array.isArray(value)) return value.map((item) => masked(item, mask));
  if (typeof value === 'object' && value !== null)
    return Object.fromEntries(Object.entries(value).map(([key, field]) => [mask.text(key), masked(field, mask)]));
  const text = mask.text(String(value));
  return text === String(value) ? value : text;
}
