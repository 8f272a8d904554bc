/** Plans the leaves of DuckDB's plan: scans, series and constant rows. Either every instance gets all their rows (`whole`), or a partition (`parts`). */
import { quotedName } from '../../datasets/client.ts';
import { CannotSplit } from './cannot-split.ts';
import { constantSql } from './constant-sql.ts';
import { expressionSql, typeOf } from './expression-sql.ts';
import { combineFragments, type Fragment, SINGLE_INSTANCE } from './fragment.ts';
import type { Constant, Operator, Scan } from './plan-format.ts';
import { column, type SelectItem, selectRows } from './rows.ts';
import { scanConditions } from './scan-sql.ts';
import { FEW_ROWS, QUICKLY_SCANNED_ROWS, rowsAfterFilter } from './sizes.ts';
import type { SplitContext } from './split-context.ts';
import { typeSql } from './type-sql.ts';

const SERIES = new Set(['generate_series', 'range']);

/**
 * Plans a scan of the `needed` columns. Every instance reads a small table whole. A scan of few rows is marked `isQuickScan`, because repeating it is
 * cheaper than storing the rows.
 */
export function splitScan(scan: Scan, needed: ReadonlySet<number>, { tableOf }: SplitContext): Fragment {
  const ids = scan.projection_ids.length > 0 ? scan.projection_ids : [...scan.column_indexes.keys()];
  const columnOf = (position: number): number => {
    const { index } = scan.column_indexes[ids[position]!]!;
    if (typeof index === 'string') throw new CannotSplit('it reads a column that the table does not have');
    return index;
  };
  if (SERIES.has(scan.name)) return series(scan, needed);
  const table = tableOf(scan);
  if (!table) throw new CannotSplit(`it reads from ${scan.name}`);
  const columns = [...needed].map((position): [number, SelectItem] => {
    const name = scan.names[columnOf(position)]!;
    return [position, { sql: `r.${quotedName(name)}`, type: table.types[name]! }];
  });
  const where = scanConditions(scan)
    .map((condition) => ` and ${condition}`)
    .join('');
  const rows = selectRows(new Map(columns), `from ${table.alias} r${where.replace(' and', ' where')}`);
  return {
    ...rows,
    reads: { [table.alias]: { table: table.name } },
    ctes: new Map(),
    spread: { kind: table.isSmall ? 'whole' : 'parts' },
    size: where === '' ? table.rows : rowsAfterFilter(table.rows),
    isQuickScan: table.rows <= QUICKLY_SCANNED_ROWS,
  };
}

function series(
  { name, children, parameters = [], returned_types: types, table_filters: { filters } }: Scan,
  needed: ReadonlySet<number>,
): Fragment {
  if (filters.length > 0 || children.length > 0) throw new CannotSplit(`it reads from ${name}`);
  const columns = new Map([...needed].map((position) => [position, { sql: column(position), type: typeSql(types[0]!) }]));
  return replicated(columns, `from ${name}(${parameters.map(constantSql).join(', ')}) r(c0)`, lengthOf(parameters));
}

function lengthOf(parameters: readonly Constant[]): number {
  const [first = 0, second, step = 1] = parameters.map(({ value }) => Number(value));
  const length = Math.abs((second === undefined ? first : second - first) / step);
  return Number.isFinite(length) ? length : 1;
}

export function splitValues(
  operator: Extract<Operator, { type: 'LOGICAL_DUMMY_SCAN' | 'LOGICAL_EMPTY_RESULT' | 'LOGICAL_EXPRESSION_GET' }>,
  needed: ReadonlySet<number>,
): Fragment {
  if (operator.type === 'LOGICAL_DUMMY_SCAN')
    return replicated(new Map([...needed].map((position) => [position, { sql: 'true', type: 'BOOLEAN' }])), '');
  if (operator.type === 'LOGICAL_EMPTY_RESULT') {
    const types = operator.return_types.map(typeSql);
    return replicated(
      new Map([...needed].map((position) => [position, { sql: `null::${types[position]}`, type: types[position]! }])),
      'where false',
    );
  }
  const noColumn = (): never => {
    throw new CannotSplit('it has values that need other values');
  };
  const rows = operator.expressions.map((row) => `(${row.map((value) => expressionSql(value, noColumn)).join(', ')})`);
  const names = operator.expr_types.map((_, i) => `c${i}`).join(', ');
  const columns = [...needed].map((position): [number, SelectItem] => [
    position,
    { sql: column(position), type: typeOf(operator.expressions[0]![position]!) },
  ]);
  return replicated(new Map(columns), `from (values ${rows.join(', ')}) r(${names})`, rows.length);
}

const replicated = (columns: ReadonlyMap<number, SelectItem>, source: string, size = 1): Fragment =>
  combineFragments([], selectRows(columns, source), size > FEW_ROWS ? SINGLE_INSTANCE : { kind: 'whole' }, size);
