/**
 * Selects the files of a partitioned SQL table that a task can read. A task depends only on those, so a new day does not make earlier days stale.
 * An input's `partition` defines what the task gets, and must be exact. The conditions of a query only save work, since the query applies them again:
 * one that can't be decided here selects every file.
 */
import { FuxiError } from '../../contract.ts';
import type { ColumnCondition, PartitionedRows, SqlLiteral } from '../../tables-contract.ts';
import type { SqlTableSource } from '../document/job.ts';

type TableFile = PartitionedRows['files'][number];
/** Keys of one column compare as DuckDB compares its values. */
type SortKey = string | bigint;

const INTEGER_TYPE = /^U?(TINYINT|SMALLINT|INTEGER|BIGINT|HUGEINT)$/;
const TIMESTAMP = /^(\d{4}-\d\d-\d\d)(?:[ T]([01]\d|2[0-3]):(\d\d)(?::(\d\d))?)?$/;
const EXAMPLES: Readonly<Record<string, string>> = { DATE: '2026-01-31', TIMESTAMP: '2026-01-31 02:00', BOOLEAN: 'true' };

/** Errors: InvalidJob if `partition` does not fit the table. */
export function selectFiles(table: PartitionedRows, { sqlTable, partition = {}, filters = [[]] }: SqlTableSource): TableFile[] {
  const exact = Object.entries(partition).map(([column, value]) => exactTest(table, sqlTable, column, value));
  // `filters` has one list of conditions for each reference to the table in the query. A file is needed if any reference can read it.
  const references = filters.map((conditions) => conditions.flatMap((condition) => conditionTest(table, condition) ?? []));
  return table.files.filter(
    (file) => exact.every((test) => test(file)) && references.some((tests) => tests.every((test) => test(file) ?? true)),
  );
}

/** Returns a `selectFiles` for repeated use on one table. It indexes the files, so a source that names its partitions needs no full scan. */
export function fileSelector(table: PartitionedRows): (source: SqlTableSource) => TableFile[] {
  const indexes = table.partitionedBy.map((name, i) => {
    const { type } = partitionColumn(table, name)!;
    const byKey = new Map<SortKey | undefined, TableFile[]>();
    for (const file of table.files) {
      const key = sortKey(type, { kind: 'text', text: file.partition[i] ?? '' });
      byKey.get(key)?.push(file) ?? byKey.set(key, [file]);
    }
    return byKey;
  });
  const candidates = ({ column, operator, values }: ColumnCondition): TableFile[] => {
    const found = operator === 'in' ? partitionColumn(table, column) : undefined;
    const keys = values.map((value) => found && sortKey(found.type, value));
    return !found || keys.includes(undefined) ? table.files : [undefined, ...keys].flatMap((key) => indexes[found.index]!.get(key) ?? []);
  };
  const fewestCandidates = (conditions: ColumnCondition[]): TableFile[] =>
    conditions.map(candidates).reduce((a, b) => (b.length < a.length ? b : a), table.files);
  return (source) => {
    const exact = Object.entries(source.partition ?? {}).map(([column, value]) => equality(column, value));
    const files = new Set((source.filters ?? [[]]).flatMap((conditions) => fewestCandidates([...exact, ...conditions])));
    return selectFiles({ ...table, files: [...files] }, source);
  };
}

const equality = (column: string, text: string): ColumnCondition => ({ column, operator: 'in', values: [{ kind: 'text', text }] });

function exactTest(table: PartitionedRows, name: string, column: string, value: string): (file: TableFile) => boolean | undefined {
  const test = conditionTest(table, equality(column, value));
  if (test) return test;
  const { type } = partitionColumn(table, column) ?? {};
  const known = table.partitionedBy.length > 0 ? `is partitioned by ${table.partitionedBy.join(', ')}` : 'has no partitions';
  if (type === undefined) throw new FuxiError('InvalidJob', `"partition" has ${column}, but the table ${name} ${known}`);
  const example = INTEGER_TYPE.test(type) ? '7' : EXAMPLES[type];
  const advice = example ? `write it like ${example}` : 'select its rows with "where" in a query';
  throw new FuxiError('InvalidJob', `"partition" has ${column} = ${value}, but that column of the table ${name} is ${type}; ${advice}`);
}

function partitionColumn({ partitionedBy, columns }: PartitionedRows, name: string): { index: number; type: string } | undefined {
  // DuckDB ignores the case of ASCII letters only.
  const fold = (text: string): string => text.replace(/[A-Z]/g, (letter) => letter.toLowerCase());
  const index = partitionedBy.findIndex((each) => fold(each) === fold(name));
  return index < 0 ? undefined : { index, type: columns.find((column) => column.name === partitionedBy[index])!.type };
}

/** Undefined if the condition can't be decided for any file. The test gives undefined for a file whose value is unknown or unusual. */
function conditionTest(
  table: PartitionedRows,
  { column, operator, values }: ColumnCondition,
): ((file: TableFile) => boolean | undefined) | undefined {
  const found = partitionColumn(table, column);
  if (!found) return undefined;
  const keys = values.flatMap((value) => sortKey(found.type, value) ?? []);
  if (keys.length < values.length) return undefined;
  return ({ partition: { [found.index]: text } }) => {
    if (text === null) return false;
    const key = text === undefined ? undefined : sortKey(found.type, { kind: 'text', text });
    return key === undefined ? undefined : COMPARISONS[operator](key, keys);
  };
}

const COMPARISONS: Readonly<Record<ColumnCondition['operator'], (key: SortKey, keys: SortKey[]) => boolean>> = {
  in: (key, keys) => keys.includes(key),
  between: (key, [low, high]) => low! <= key && key <= high!,
  '<': (key, [bound]) => key < bound!,
  '<=': (key, [bound]) => key <= bound!,
  '>': (key, [bound]) => key > bound!,
  '>=': (key, [bound]) => key >= bound!,
};

/** Undefined unless it is certain how DuckDB compares this literal with a column of this type. */
function sortKey(type: string, { kind, text }: SqlLiteral): SortKey | undefined {
  if (INTEGER_TYPE.test(type)) return kind !== 'date' && /^-?\d+$/.test(text) ? BigInt(text) : undefined;
  if (kind === 'integer') return undefined;
  const [, day, hour, minute = '00', second = '00'] = TIMESTAMP.exec(text) ?? [];
  if (type === 'DATE' || kind === 'date') {
    if (day === undefined || hour !== undefined) return undefined;
    if (type === 'DATE') return day;
  }
  if (type === 'TIMESTAMP') return day && `${day} ${hour ?? '00'}:${minute}:${second}`;
  if (kind === 'date') return undefined;
  if (type === 'BOOLEAN') return /^(true|false)$/.test(text) ? text : undefined;
  // DuckDB orders text by code point, and JavaScript by UTF-16 unit.
  return type === 'VARCHAR' ? [...text].map((character) => character.codePointAt(0)!.toString(16).padStart(6, '0')).join('') : undefined;
}

/** Such as `sales (day = 2026-01-31)`. */
export function describeSqlTable({ sqlTable, partition = {} }: SqlTableSource): string {
  const values = Object.entries(partition).map((pair) => pair.join(' = '));
  return values.length > 0 ? `${sqlTable} (${values.join(', ')})` : sqlTable;
}
