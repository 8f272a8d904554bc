import type { Random } from '../../../../services/base/random.ts';
import { randomAggregate } from './random-aggregates.ts';
import { type Column, exact, namesOf, pickWith, randomOrder, type Type } from './random-columns.ts';
import { randomPartition, randomWindow } from './random-windows.ts';

export const OPERATORS = ['join', 'asof', 'group', 'window', 'qualify', 'subquery', 'set', 'distinct', 'named'] as const;
export type OperatorName = (typeof OPERATORS)[number];

/** A query, with different names for all of its columns. */
interface Source {
  sql: string;
  columns: Column[];
}

const TABLE: readonly [string, Type][] = [
  ['k', 'number'],
  ['n', 'number'],
  ['s', 'text'],
  ['d', 'double'],
  ['day', 'date'],
];

/** Few different values, so that rows match and groups have several. A third of the files after the first is empty. */
export function randomFiles(random: Random, files: number): string[] {
  return Array.from({ length: files }, (_, i) => {
    const rows = i > 0 && random.int(3) === 0 ? 0 : 4 + random.int(9);
    const any = (...values: string[]): string => values[random.int(values.length)]!;
    const row = (): string =>
      `(${any('null', '1', '2', '3', '4')}::bigint, ${any('null', '-1', '0', '7', '20', '33')}::integer, ${any('null', "''", "'a'", "'it''s'", "'é'")}::varchar,
        ${any('null', '0', '-0.0::double', "'nan'", '1.5', '2.5')}::double, ${any('null', "'2024-02-29'", "'2024-03-01'")}::date)`;
    const values = Array.from({ length: Math.max(1, rows) }, row).join(', ');
    return `select * from (values ${values}) v(${TABLE.map(([name]) => name).join(', ')})${rows === 0 ? ' where false' : ''}`;
  });
}

/** Each query has one right answer: rows are only left out in an order that has no ties. @param tables from the largest to the smallest @param top its outermost operator @param depth how many are nested */
export function randomQuery(random: Random, tables: readonly string[], top: OperatorName, depth: number): string {
  let names = 0;
  const newName = (): string => `x${++names}`;
  const pick = pickWith(random);
  const some = <T>(values: readonly T[]): T[] => {
    const chosen = values.filter(() => random.int(2) === 0);
    return chosen.length > 0 ? chosen : [pick(values)];
  };

  const scan = (from: string): Source => {
    const columns = TABLE.map(([column, type]) => ({ column, name: newName(), type }));
    return { sql: `select ${columns.map(({ column, name }) => `${column} as ${name}`).join(', ')} from ${from}`, columns };
  };
  const table = (): Source => scan(pick(tables));

  /** Two columns of the same type, one of each side. */
  const pair = (left: readonly Column[], right: readonly Column[]): [Column, Column] | undefined => {
    const pairs = exact(left).flatMap((l) => right.filter(({ type }) => type === l.type).map((r): [Column, Column] => [l, r]));
    return pairs.length > 0 ? pick(pairs) : undefined;
  };
  const compare = ([left, right]: [Column, Column], ...operators: string[]): string => `${left.name} ${pick(operators)} ${right.name}`;

  const join = (depth: number): Source => {
    // Without an equality there are many matches, so one side stays small.
    const isEquiJoin = random.int(4) > 0;
    const [left, right] = [source(depth - 1), isEquiJoin ? source(depth - 1) : table()];
    const [one, other] = [pair(left.columns, right.columns), pair(left.columns, right.columns)];
    if (!one || !other) return left;
    const kind = pick(['join', 'join', 'left join', 'right join', 'full join', 'semi join', 'anti join']);
    const on = isEquiJoin
      ? `${compare(one, '=', '=', 'is not distinct from')}${pick(['', '', ` and ${compare(other, '<', '<>', '=')}`])}`
      : pick([compare(one, '<', '>='), `${compare(one, '=')} or ${compare(other, '=')}`, 'true']);
    const columns = /^(semi|anti)/.test(kind) ? left.columns : [...left.columns, ...right.columns];
    return { sql: `select ${namesOf(columns)} from (${left.sql}) ${kind} (${right.sql}) on ${on}`, columns };
  };

  const asof = (depth: number): Source => {
    // An ordinary join would give a small left side to each instance.
    const [left, right] = random.int(2) === 0 ? [scan(tables.at(-1)!), scan(tables[0]!)] : [source(depth - 1), source(depth - 1)];
    const [near, equal] = [pair(left.columns, right.columns), pair(left.columns, right.columns)];
    if (!near || !equal) return left;
    // `asof right` and `asof full` are not split. DuckDB 1.5.6 never ends them if it has one thread and no left rows.
    const kind = pick(['join', 'join', 'join', 'left join', 'left join', 'semi join', 'anti join']);
    const tolerance = near[0].type === 'number' ? ` and abs(${compare(near, '-')}) < 3` : '';
    const on = `${pick(['', `${compare(equal, '=')} and `])}${compare(near, '>=', '>', '<=', '<')}${pick(['', '', '', tolerance])}`;
    // Right rows that are equally near differ in their other columns.
    const columns = /^(semi|anti)/.test(kind) ? left.columns : [...left.columns, near[1]];
    return { sql: `select ${namesOf(columns)} from (${left.sql}) asof ${kind} (${right.sql}) on ${on}`, columns };
  };

  /** A bare join of two tables on the same column. Directly above it, DuckDB's plan uses one of the two equal columns for both. */
  const equated = (): Source & { equal: Column[] } => {
    const [left, right] = [table(), table()];
    const place = random.int(TABLE.length);
    const equal: [Column, Column] = [left.columns[place]!, right.columns[place]!];
    const sql = `(${left.sql}) join (${right.sql}) on ${compare(equal, '=')}`;
    return { sql, columns: [...left.columns, ...right.columns], equal };
  };

  const group = (depth: number): Source => {
    const { sql, columns, equal }: Source & { equal?: Column[] } = random.int(3) === 0 ? equated() : source(depth - 1);
    const keys = equal ?? (random.int(4) === 0 ? [] : some(exact(columns)).slice(0, 2));
    const values = Array.from({ length: 1 + random.int(2) }, () => randomAggregate(random, columns));
    const list = namesOf(keys);
    // Each source has a column that others can compare and group by.
    if (keys.length === 0) values.push({ sql: 'count(*)', type: 'number' });
    else if (random.int(4) === 0) values.push({ sql: `grouping(${list})`, type: 'number' });
    const single = keys.map(({ name }) => `(${name})`).join(', ');
    const sets = pick([
      list,
      list,
      list,
      `rollup (${list})`,
      `cube (${list})`,
      `grouping sets (${single}, (${list}))`,
      `grouping sets (${single})`,
    ]);
    const added = values.map((value) => ({ ...value, name: newName() }));
    const selected = [...keys.map(({ name }) => name), ...added.map((value) => `${value.sql} as ${value.name}`)].join(', ');
    return { sql: `select ${selected} from (${sql})${keys.length > 0 ? ` group by ${sets}` : ''}`, columns: [...keys, ...added] };
  };

  const window = (depth: number): Source => {
    const { sql, columns } = source(depth - 1);
    const own = exact(columns);
    const value = { ...randomWindow(random, own), name: newName() };
    return { sql: `select ${namesOf(own)}, ${value.sql} as ${value.name} from (${sql})`, columns: [...own, value] };
  };

  const qualify = (depth: number): Source => {
    const { sql, columns } = source(depth - 1);
    const own = some(exact(columns));
    const called = pick(['row_number', 'row_number', 'rank', 'dense_rank']);
    const partition = randomPartition(random, own);
    const order = randomOrder(random, called === 'row_number' ? own : [pick(own)]);
    const rank: Column = { name: newName(), type: 'number' };
    const ranked = `select ${namesOf(own)}, ${called}() over (${partition}order by ${order}) as ${rank.name} from (${sql})`;
    return { sql: `${ranked} qualify ${rank.name} ${pick(['= 1', '= 1', '= 2', '<= 2', '< 4', '> 1'])}`, columns: [...own, rank] };
  };

  const subquery = (depth: number): Source => {
    const [outer, inner] = [source(depth - 1), table()];
    const [compared, correlated] = [pair(outer.columns, inner.columns), pair(outer.columns, inner.columns)];
    if (!compared || !correlated) return outer;
    const [{ name: tested }, { name: found, type }] = compared;
    const rows = `from (${inner.sql})${pick(['', ` where ${compare(correlated, '=')}`, ` where ${compare(correlated, '<>', '<')}`])}`;
    const condition = pick([
      `${tested} ${pick(['in', 'not in', '> any', '<= all'])} (select ${found} ${rows})`,
      `${pick(['exists', 'not exists'])} (select 1 ${rows})`,
      `${tested} >= (select ${pick(['min', 'max'])}(${found}) ${rows})`,
      `(${tested} in (select ${found} ${rows}) or ${pick(outer.columns).name} is null)`,
    ]);
    const name = newName();
    const values = `select ${found} as ${name} ${rows}`;
    return pick<Source>([
      { sql: `select * from (${outer.sql}) where ${condition}`, columns: outer.columns },
      { sql: `select * from (${outer.sql}) where ${condition}`, columns: outer.columns },
      { sql: `select *, ${condition} as ${name} from (${outer.sql})`, columns: [...outer.columns, { name, type: 'opaque' }] },
      {
        sql: `select *, (select distinct ${name} from (${values}) where ${name} = ${tested}) as ${name} from (${outer.sql})`,
        columns: [...outer.columns, { name, type }],
      },
      {
        sql: `select * from (${outer.sql}) ${pick(['join', 'left join'])} lateral (${values}) on true`,
        columns: [...outer.columns, { name, type }],
      },
    ]);
  };

  const set = (depth: number): Source => {
    const [left, right] = [source(depth - 1), source(depth - 1)];
    const compared = pair(left.columns, right.columns);
    if (!compared) return left;
    const [l, r] = compared;
    const word = pick(['union', 'union all', 'except', 'except all', 'intersect', 'intersect all']);
    return { sql: `select ${l.name} from (${left.sql}) ${word} select ${r.name} from (${right.sql})`, columns: [l] };
  };

  const distinct = (depth: number): Source => {
    const { sql, columns } = source(depth - 1);
    const own = some(exact(columns));
    const rows = `${namesOf(own)} from (${sql}) order by ${randomOrder(random, own)}`;
    const limit = pick(['', ` limit ${random.int(8)} offset ${random.int(3)}`]);
    const selected = pick([rows, `${rows}, ${pick(exact(columns)).name}`, `on (${pick(own).name}) ${rows}`]);
    return { sql: `select distinct ${selected}${limit}`, columns: own };
  };

  const named = (depth: number): Source => {
    const { sql, columns } = source(depth - 1);
    const again = columns.map(({ name, type }) => ({ old: name, name: newName(), type }));
    const name = newName();
    const equal = pick(exact(columns));
    const second = `select ${again.map((column) => `${column.old} as ${column.name}`).join(', ')} from ${name}`;
    const other = again.find(({ old }) => old === equal.name)!;
    return {
      sql: `with ${name} as (${sql}) select * from ${name} join (${second}) on ${equal.name} = ${other.name}`,
      columns: [...columns, ...again],
    };
  };

  const operators = { join, asof, group, window, qualify, subquery, set, distinct, named };
  const source = (depth: number): Source => (depth <= 0 ? table() : pick([table, join, group, ...Object.values(operators)])(depth));
  return operators[top](depth).sql;
}
