/** Matches the inputs of jobs with the outputs of others, by their names alone. An output need not exist yet. If the names leave it open, they match. */

import { tryOr } from '../../base/errors.ts';
import { isObjectPath } from '../../datasets/core/object-path.ts';
import type { DeclaredInput, DeclaredOutput } from '../../fuxi/core/document/declared-data.ts';
import { asInputs } from '../../fuxi/core/document/inputs.ts';
import type { Job, SourceOf, SqlTableSource, Task } from '../../fuxi/core/document/job.ts';
import { mirrorsOf } from '../../fuxi/core/document/mirror-task.ts';
import { selectFiles } from '../../fuxi/core/plan/table-partitions.ts';
import { allCopiesIn, schemaOfTable } from '../../fuxi/mirror-contract.ts';
import type { Output } from '../../lineage/contract.ts';
import { plainPath, prefixBelow } from '../../lineage/core/locations.ts';
import { jobTableName } from '../../odps/core/table-name.ts';
import { globMatcher } from '../../pangu/core/glob-match.ts';

const WILDCARD = /[*?[{\\]/;

export const outputOf = (declared: DeclaredOutput): Output =>
  declared.kind === 'directory'
    ? { location: plainPath(declared.directory) }
    : { location: jobTableName(declared.table), ...(declared.partition ? { partition: declared.partition } : {}) };

/** The same text for each way to write a value: `07` and `7`, or `2026-01-31T02:00` and `2026-01-31 02:00:00`. */
const normalizeValue = (value: string): string =>
  value
    .replace(/^0+(?=\d+$)/, '')
    .replace(/^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d)(:00)?$/, '$1 $2')
    .replace(/ 00:00$/, '');

const partitionKeys = (partition: Record<string, string> = {}): string[] =>
  Object.entries(partition).map(([column, value]) => `${column.toLowerCase()}=${normalizeValue(value)}`);

export const outputKey = ({ location, partition }: Output): string => [location, ...partitionKeys(partition).sort()].join('\0');

export const mayRead = (input: DeclaredInput, output: Output): boolean =>
  input.kind === 'pattern' ? matchesBelow(plainPath(input.file.filePattern), output.location) : selectsPartition(input.table, output);

/** Whether the pattern can match a file of the directory. */
function matchesBelow(pattern: string, directory: string): boolean {
  const wildcardAt = pattern.search(WILDCARD);
  const [fixed, prefix] = [wildcardAt < 0 ? prefixBelow(pattern) : pattern.slice(0, wildcardAt), `${directory}/`];
  if (fixed.startsWith(prefix)) return true;
  if (!prefix.startsWith(fixed)) return false;
  if (wildcardAt < 0 || /\{[^}]*\//.test(pattern)) return true;
  const segments = pattern.split('/');
  for (const [i, name] of directory.split('/').entries()) {
    const segment = segments[i]!;
    // In the key of an object, `*` matches slashes too.
    if (segment.includes(isObjectPath(pattern) ? '*' : '**')) return true;
    if (i === segments.length - 1 || (segment !== name && !tryOr(() => globMatcher(segment)(name), true))) return false;
  }
  return true;
}

function selectsPartition(source: SqlTableSource, { location, partition = {} }: Output): boolean {
  if (location === allCopiesIn(schemaOfTable(source.sqlTable))) return true;
  if (jobTableName(source.sqlTable) !== location) return false;
  const columns = Object.entries(partition).map(([name, value]) => ({ name, type: typeOf(value) }));
  const files = [{ path: '', size: 0, partition: Object.values(partition) }];
  return tryOr(() => selectFiles({ columns, files, partitionedBy: Object.keys(partition) }, source).length > 0, true);
}

/** The table may not exist yet, so the value has to tell the type of its column. */
const typeOf = (value: string): string =>
  /^-?\d+$/.test(value) ? 'BIGINT' : /^\d{4}-\d\d-\d\d($|[T ]\d\d:)/.test(value) ? 'TIMESTAMP' : 'VARCHAR';

/** Whether the task reads the copy that a mirror of its own job makes. */
export const isMirrored = (job: Job, task: Task, source: SourceOf<'sql'>): boolean =>
  mirrorsOf(job, { ...task, checksOf: undefined, inputs: asInputs({ source }) }).length > 0;

export const distinctOutputs = (outputs: readonly Output[]): Output[] => [
  ...new Map(outputs.map((output) => [outputKey(output), output])).values(),
];

/** Replaces every digit with 0, so that an input of one date matches an output of any other. */
export const withoutDates = (name: string): string => name.replace(/\d/g, '0');
