import { staysPredicate } from './asof-predicate.ts';
import { CannotSplit } from './cannot-split.ts';
import { comparisonOperator, expressionSql } from './expression-sql.ts';
import { widthOf } from './plan-columns.ts';
import type { Join, JoinCondition } from './plan-format.ts';
import { columnsOf, type Rows, type SelectItem, selectRows } from './rows.ts';

const JOINS: Readonly<Record<string, string>> = { INNER: 'join', LEFT: 'left join', RIGHT: 'right join', FULL: 'full join' };

const leftColumn = (index: number): string => `l.c${index}`;
const rightColumn = (index: number): string => `r.c${index}`;

/**
 * Writes a join of DuckDB's plan back as SQL. Column 3 of the left side is `l.c3`, and `width` is that side's number of columns. `needed` has the
 * indexes of the result columns that are used.
 */
export function joinRows(join: Join, left: Rows, right: Rows, needed: ReadonlySet<number>): Rows {
  const { type, join_type: kind = 'INNER' } = join;
  const width = widthOf(join.children[0]!);
  const [l, r] = [`${left.sql} l`, `${right.sql} r`];
  const columns = columnsOf(left, 'l', new Set([...needed].filter((index) => index < width)));
  if (type === 'LOGICAL_CROSS_PRODUCT')
    return selectRows(new Map([...columns, ...columnsOf(right, 'r', needed, width)]), `from ${l} cross join ${r}`);
  if (kind === 'MARK') return selectRows(new Map([...columns, ...markColumn(join, r, needed, width)]), `from ${l}`);
  if (kind === 'SINGLE') return singleRows(join, left, right, needed, width);
  if (join.predicate && !((kind === 'INNER' || kind === 'LEFT') && staysPredicate(join.predicate, width)))
    throw new CannotSplit('it has an asof join with an unusual condition');
  const on = conditionSql(join, width);
  // An asof join picks each row's nearest match. Semi and anti joins only ask whether any match exists, so they can drop `asof`.
  if (kind === 'SEMI' || kind === 'ANTI') return selectRows(new Map(columns), `from ${l} ${kind.toLowerCase()} join ${r} on ${on}`);
  if (kind === 'RIGHT_SEMI' || kind === 'RIGHT_ANTI')
    return selectRows(new Map(columnsOf(right, 'r', needed)), `from ${r} ${kind.slice('RIGHT_'.length).toLowerCase()} join ${l} on ${on}`);
  const joined = `from ${l} ${type === 'LOGICAL_ASOF_JOIN' ? 'asof ' : ''}${JOINS[kind]} ${r} on ${on}`;
  return selectRows(new Map([...columns, ...columnsOf(right, 'r', needed, width)]), joined);
}

function conditionSql({ conditions = [], condition, predicate }: Join, width: number): string {
  const eitherColumn = (index: number): string => (index < width ? leftColumn(index) : rightColumn(index - width));
  const others = [condition, predicate].flatMap((each) => (each ? [expressionSql(each, eitherColumn)] : []));
  return [...conditions.map(comparisonSql), ...others].join(' and ') || 'true';
}

const comparisonSql = ({ left, right, comparison: type }: JoinCondition): string =>
  `${expressionSql(left, leftColumn)} ${comparisonOperator(type)} ${expressionSql(right, rightColumn)}`;

/** DuckDB plans `in`, `any` and `exists` in expressions as a MARK join, which adds a nullable column: whether the left row has a match. */
function markColumn(join: Join, right: string, needed: ReadonlySet<number>, index: number): [number, SelectItem][] {
  if (!needed.has(index)) return [];
  const { conditions = [], mark_types: correlated = [] } = join;
  const [own, others] = [conditions.slice(0, correlated.length), conditions.slice(correlated.length)];
  const where = own.length > 0 ? ` where ${own.map(comparisonSql).join(' and ')}` : '';
  const values = others.map(({ right: value }) => expressionSql(value, rightColumn)).join(', ');
  const tested = others.map(({ left: value }) => expressionSql(value, leftColumn)).join(', ');
  const operators = new Set(others.map(({ comparison: type }) => comparisonOperator(type)));
  const [operator] = operators;
  if (others.length === 0) return [[index, { sql: `exists (select 1 from ${right}${where})`, type: 'BOOLEAN' }]];
  if (operators.size > 1 || (others.length > 1 && operator !== '=')) throw new CannotSplit('it compares several columns with a subquery');
  return [[index, { sql: `((${tested}) ${operator} any (select ${values} from ${right}${where}))`, type: 'BOOLEAN' }]];
}

/** DuckDB plans a scalar subquery as a SINGLE join. It is written back as a correlated subquery, so that several matches still fail. */
function singleRows(join: Join, left: Rows, right: Rows, needed: ReadonlySet<number>, width: number): Rows {
  const values = columnsOf(right, 'r', needed, width);
  const structFields = values.map(([index, { sql }]) => `c${index} := ${sql}`).join(', ') || 'nothing := true';
  const subquery = `(select struct_pack(${structFields}) from ${right.sql} r where ${conditionSql(join, width)})`;
  const own = columnsOf(left, 'l', new Set([...needed].filter((index) => index < width)));
  const inner = own.map(([index]) => `l.c${index}`);
  const received = [
    ...own.map(([index, { type }]): [number, SelectItem] => [index, { sql: `l.c${index}`, type }]),
    ...values.map(([index, { type }]): [number, SelectItem] => [index, { sql: `l.found.c${index}`, type }]),
  ];
  return selectRows(new Map(received), `from (select ${[...inner, `${subquery} as found`].join(', ')} from ${left.sql} l) l`);
}
