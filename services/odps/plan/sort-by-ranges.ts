/**
 * Range partitioning for a query's final `order by`: all rows of a partition come before those of the next, so each can be sorted by itself. One stage
 * samples the sort keys, one picks the boundaries, and one routes the rows. A key is DuckDB's own sort key, whose bytes have the wanted order.
 */
import { expressionSql } from './expression-sql.ts';
import { combineFragments, type Fragment, SINGLE_INSTANCE } from './fragment.ts';
import type { Operator, Order } from './plan-format.ts';
import { column, columnsOf, type SelectItem, selectFrom, selectRows } from './rows.ts';
import type { Stages } from './stages.ts';

/** Partitions then differ by about a tenth. */
const SAMPLES_PER_PARTITION = 100;
const SAMPLES_PER_INSTANCE_MAX = 2_000;
/** Above the indexes of all other columns. */
const PARTITION = 2_000_000;

/** The operator that orders the result, if only projections follow it. */
export function finalOrder(operator: Operator): Operator | undefined {
  if (operator.type === 'LOGICAL_PROJECTION' || operator.type === 'LOGICAL_MATERIALIZED_CTE') return finalOrder(operator.children.at(-1)!);
  return operator.type === 'LOGICAL_ORDER_BY' ? operator : undefined;
}

export function partitionByRanges(input: Fragment, orders: readonly Order[], partitions: number, stages: Stages): Fragment {
  const parts = orders.map(
    ({ type, null_order: nulls, expression }) =>
      `${expressionSql(expression, column)}, '${type === 'DESCENDING' ? 'DESC' : 'ASC'} ${nulls}'`,
  );
  // The empty text makes the key a BLOB. DuckDB returns a short key of fixed length as a BIGINT.
  const key = `create_sort_key(${parts.join(', ')}, '', 'ASC NULLS LAST')`;
  const rows = input.isQuickScan ? input : stages.materialize(input);
  const bounds = findBounds(rows, key, partitions, stages);
  // A binary search, with one subquery for each step.
  let search = `(select r.*, ${key} as key, b.c0 as bounds, 0 as found from ${rows.sql} r, ${bounds.sql} b)`;
  for (let step = 2 ** Math.floor(Math.log2(partitions - 1)); step >= 1; step /= 2)
    search = `(select * replace (case when key >= bounds[found + ${step}] then found + ${step} else found end as found) from ${search})`;
  const columns = new Map<number, SelectItem>([...columnsOf(rows, 'r'), [PARTITION, { sql: 'r.found', type: 'INTEGER' }]]);
  return stages.route(combineFragments([rows, bounds], selectRows(columns, `from ${search} r`), { kind: 'parts' }), PARTITION);
}

/** One row, with the list of the first key of each partition but the first. The sample is the rows with the lowest hashes, so a rerun finds the same. */
function findBounds(rows: Fragment, key: string, partitions: number, stages: Stages): Fragment {
  const count = SAMPLES_PER_PARTITION * partitions;
  const hashed = selectFrom(
    rows,
    new Map(
      [
        { sql: key, type: 'BLOB' },
        { sql: `hash(${key}, row_number() over ())`, type: 'UBIGINT' },
      ].entries(),
    ),
  );
  const lowest = selectFrom(
    hashed,
    new Map(columnsOf(hashed, 'r')),
    ` order by r.c1, r.c0 limit ${Math.min(count, SAMPLES_PER_INSTANCE_MAX)}`,
  );
  const samples = stages.broadcast(combineFragments([rows], lowest, { kind: 'parts' }, count));
  const sorted = `select list(c0 order by c0) as keys from (from ${samples.sql} order by c1, c0 limit ${count})`;
  const picked = {
    sql: `list_select(keys, list_transform(range(1, ${partitions}), lambda i: 1 + i * n // ${partitions}))`,
    type: 'BLOB[]',
  };
  return stages.broadcast(
    combineFragments(
      [samples],
      selectRows(new Map([[0, picked]]), `from (select keys, coalesce(len(keys), 0) as n from (${sorted}))`),
      SINGLE_INSTANCE,
      1,
    ),
  );
}
