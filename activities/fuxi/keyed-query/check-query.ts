/** Checks the key of a query with `cache.by`, for a run and for a plan. */

import type { TableColumn } from '../../../services/datasets/contract.ts';
import { hasInput, tablesOf } from '../../../services/fuxi/core/document/inputs.ts';
import type { TableSource, Task } from '../../../services/fuxi/core/document/job.ts';
import { briefly } from '../../../services/fuxi/core/job-master/warnings.ts';
import { dependencyOf } from '../../../services/fuxi/core/record/dependency.ts';
import { nameOf } from '../../../services/fuxi/core/record/describe-changes.ts';
import { keysOfInput } from '../../../services/fuxi/core/record/input-keys.ts';
import type { CheckedKey, KeyCheck } from '../../../services/fuxi/keyed-query-contract.ts';
import type { SqlProgram } from '../../../services/fuxi/query-contract.ts';
import type { FuxiServices } from '../services.ts';

/** Parquet has another type for these, and no filter passes the cast. */
const CONVERTED_TYPE = /^(U?HUGEINT$|ENUM)/;

/** Only these have versions whose files never change. */
const hasVersions = (source: TableSource): boolean => source.kind === 'sql' || (source.kind === 'task' && !source.isRejected);

/** @param task resolved. @param columns those of each of its tables */
export async function checkQuery(
  { checkKey }: Pick<FuxiServices, 'checkKey'>,
  task: Task,
  columns: Readonly<Record<string, readonly TableColumn[]>>,
): Promise<KeyCheck> {
  if (hasInput(task, 'files')) return { whyWhole: 'it reads a pipe' };
  const versioned = Object.entries(tablesOf(task)).flatMap(([name, source]) => (hasVersions(source) ? name : []));
  const checked = await checkKey(task.program as SqlProgram, columns, task.queryKey!, versioned);
  if (!('inputs' in checked) || Object.keys(checked.inputs).length > 0) return checked;
  const converted = checked.key.find(({ type }) => CONVERTED_TYPE.test(type));
  if (converted) return { whyWhole: `the type of "${converted.name}" hides the key from DuckDB's optimiser; cast it in an earlier task` };
  return {
    whyWhole:
      'a key may need the rows of other keys, as with a computed or constant key, a rollup, a window over all rows, or files as the input',
  };
}

/** Names the inputs in which a change runs the whole query. Undefined if there are none. */
export function describeOtherInputs({ inputs }: Task, checked: CheckedKey): string | undefined {
  const others = Object.keys(inputs).flatMap((name) => (Object.hasOwn(checked.inputs, name) ? [] : keysOfInput(inputs[name])));
  const names = [...new Set(others)].map((key) => nameOf(dependencyOf(key)));
  return names.length > 0 ? `a change in ${briefly(names)} runs the whole query` : undefined;
}
