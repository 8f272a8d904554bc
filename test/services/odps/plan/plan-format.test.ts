import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type DuckDBConnection, DuckDBInstance } from '@duckdb/node-api';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { quoted } from '../../../../services/datasets/client.ts';
import { OPTIMIZERS_OFF } from '../../../../services/datasets/duckdb/planner.ts';
import { assertKnownPlan } from '../../../../services/odps/plan/known-plan.ts';
import { parsePlan } from '../../../../services/odps/plan/parse-plan.ts';
import type { Operator } from '../../../../services/odps/plan/plan-format.ts';

/** If one of these fails after an update of DuckDB, `plan-format.ts`, `known-plan.ts` and their readers have to change. */
let directory: string;
let instance: DuckDBInstance;
let connection: DuckDBConnection;
beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'feitian-plan-format-'));
  instance = await DuckDBInstance.create(':memory:', { disabled_optimizers: OPTIMIZERS_OFF });
  connection = await instance.connect();
  const file = quoted(join(directory, 'empty.parquet'));
  await connection.run(`copy (select 1::bigint as id, 'x' as name, 1.5::decimal(9, 2) as price, [1] as list where false) to ${file}`);
  for (const table of ['a', 'b'])
    await connection.run(`create view ${table} as from read_parquet(${file}, explicit_cardinality = 1000000)`);
});
afterAll(async () => {
  connection.closeSync();
  instance.closeSync();
  await rm(directory, { recursive: true });
});

async function operators(sql: string): Promise<Operator[]> {
  const answer = await connection.runAndReadAll(`select json_serialize_plan(${quoted(sql)}, optimize := true)::varchar`);
  const all = (operator: Operator): Operator[] => [operator, ...operator.children.flatMap(all)];
  return all(parsePlan(String(answer.getRows()[0]![0])));
}

const first = async (type: Operator['type'], sql: string): Promise<Operator | undefined> =>
  (await operators(sql)).find((operator) => operator.type === type);

const column = (index: number) => ({ expression_class: 'BOUND_REF', index });

describe("DuckDB's plan has", () => {
  test('scans with their columns, files and conditions', async () => {
    expect(await first('LOGICAL_GET', "select price from a where name = 'x' and id > 5")).toMatchObject({
      names: ['id', 'name', 'price', 'list'],
      column_indexes: [{ index: 0 }, { index: 1 }, { index: 2 }],
      projection_ids: [2],
      table_filters: {
        filters: [
          { key: 0, value: { filter_type: 'CONSTANT_COMPARISON', comparison_type: 'COMPARE_GREATERTHAN', constant: { value: 5 } } },
          { key: 1, value: { filter_type: 'CONSTANT_COMPARISON', constant: { type: { id: 'VARCHAR' }, value: 'x' } } },
        ],
      },
      function_data: { files: [join(directory, 'empty.parquet')] },
    });
  });

  test('a column that is none of the table, where rows are only counted', async () => {
    expect(await first('LOGICAL_GET', 'select count(*) from a')).toMatchObject({
      column_indexes: [{ index: expect.stringMatching(/^\d{20}$/) }],
    });
  });

  test('joins with conditions for each side', async () => {
    expect(await first('LOGICAL_COMPARISON_JOIN', 'select a.name from a left join b on a.id = b.id and a.price < b.price')).toMatchObject({
      join_type: 'LEFT',
      conditions: [{ comparison: 'COMPARE_EQUAL', left: column(0), right: column(0) }, { comparison: 'COMPARE_LESSTHAN' }],
      left_projection_map: [],
      right_projection_map: [],
      predicate: null,
    });
  });

  test('correlated conditions first, where a subquery is a value', async () => {
    expect(await first('LOGICAL_COMPARISON_JOIN', 'select id in (select id from b where b.name = a.name) from a')).toMatchObject({
      join_type: 'MARK',
      mark_types: [{ id: 'VARCHAR' }],
      conditions: [{ comparison: 'COMPARE_NOT_DISTINCT_FROM' }, { comparison: 'COMPARE_EQUAL' }],
    });
  });

  test('correlated subqueries that read the values of the outer query', async () => {
    const found = await operators('select (select max(b.id) from b where b.id < a.id) from a');
    expect(found.find(({ type }) => type === 'LOGICAL_DELIM_JOIN')).toMatchObject({
      duplicate_eliminated_columns: [column(0)],
      delim_flipped: expect.any(Boolean),
    });
    expect(found.find(({ type }) => type === 'LOGICAL_DELIM_GET')).toMatchObject({ chunk_types: [{ id: 'BIGINT' }] });
  });

  test('aggregates whose constant arguments are settings', async () => {
    const sql =
      "select name, string_agg(distinct name, ';'), quantile_cont(price, 0.25), sum(id) filter (where id > 3), grouping(name) from a group by rollup (name)";
    expect(await first('LOGICAL_AGGREGATE_AND_GROUP_BY', sql)).toMatchObject({
      groups: [column(1)],
      grouping_sets: [[], [0]],
      grouping_functions: [[0]],
      expressions: [
        { name: 'string_agg', aggregate_type: 'DISTINCT', has_serialize: true, function_data: { separator: ';' }, children: [{}] },
        { name: 'quantile_cont', has_serialize: true, function_data: { quantiles: [{ value: 25 }], desc: false } },
        { name: 'sum', filter: { expression_class: 'BOUND_COMPARISON' }, order_bys: null },
      ],
    });
  });

  test('windows with their frames', async () => {
    const sql = 'select sum(id) over (partition by name order by price desc rows between 2 preceding and current row exclude ties) from a';
    expect(await first('LOGICAL_WINDOW', sql)).toMatchObject({
      expressions: [
        {
          type: 'WINDOW_AGGREGATE',
          name: 'sum',
          orders: [{ type: 'DESCENDING', null_order: 'NULLS LAST' }],
          start: 'EXPR_PRECEDING_ROWS',
          end: 'CURRENT_ROW_ROWS',
          exclude_clause: 'TIES',
          distinct: false,
        },
      ],
    });
  });

  test('limits, with and without an order', async () => {
    expect(await first('LOGICAL_TOP_N', 'select id from a order by id limit 5 offset 2')).toMatchObject({ limit: 5, offset: 2 });
    expect(await first('LOGICAL_LIMIT', 'select id from a limit 5')).toMatchObject({
      limit_val: { type: 'CONSTANT_VALUE', constant_integer: 5 },
      offset_val: { type: 'UNSET' },
    });
  });

  test('queries that are read twice', async () => {
    const found = await operators('with x as (select name, sum(id) as n from a group by name) select * from x join x as y using (n)');
    expect(found.find(({ type }) => type === 'LOGICAL_MATERIALIZED_CTE')).toMatchObject({ table_index: 0 });
    expect(found.filter(({ type }) => type === 'LOGICAL_CTE_REF')).toMatchObject([{ cte_index: 0 }, { cte_index: 0 }]);
  });
});

describe('a plan is refused', () => {
  const SQL = `with x as materialized (select name, quantile_cont(id, 0.5 order by price) as n, grouping(name) from a where id > 1 group by rollup (name))
    (select distinct on (n) case when n between 1 and 2 then rank() over (order by n) end, list_transform([n], lambda e: e + 1)
      from x join (values ('a'), ('b')) v(name) using (name) where n > (select max(id) from b where b.name < x.name) order by n limit 3)
    except select unnest(list), [1.0] from b`;
  /** Nothing within them is read. */
  const IGNORED = /^(arguments|original_arguments|returned_types|chunk_types|bindings|value)$/;

  /** All objects of a plan, but for those within fields that have no effect. */
  function objectsIn(part: unknown): Record<string, unknown>[] {
    if (typeof part !== 'object' || part === null) return [];
    if (Array.isArray(part)) return part.flatMap(objectsIn);
    const node = part as Record<string, unknown>;
    const isIgnored = (field: string): boolean =>
      IGNORED.test(field) ||
      (field === 'function_data' && node.type === 'LOGICAL_GET') ||
      (field === 'type' && 'index_type' in node) ||
      (field === 'return_type' && 'lambda_expr' in node);
    return [node, ...Object.entries(node).flatMap(([field, value]) => (isIgnored(field) ? [] : objectsIn(value)))];
  }

  test('if any of its objects has one more field', async () => {
    const [root] = await operators(SQL);
    const objects = objectsIn(root);
    expect(objects.length).toBeGreaterThan(100);
    for (const object of objects) {
      object.added = true;
      expect(() => assertKnownPlan(root), JSON.stringify(object)).toThrow(/unknown field .*\.added$/);
      delete object.added;
    }
  });

  test.each([
    ['LOGICAL_DISTINCT', { type: 'LOGICAL_NEW' }, 'it has the operator LOGICAL_NEW'],
    ['LOGICAL_COMPARISON_JOIN', { join_type: 'NEAREST' }, 'it has the join NEAREST'],
    ['LOGICAL_COMPARISON_JOIN', { left_projection_map: [0] }, 'unknown value in LOGICAL_COMPARISON_JOIN.left_projection_map'],
    ['LOGICAL_TOP_N', { offset: undefined }, 'unknown value in LOGICAL_TOP_N.offset'],
    ['LOGICAL_PROJECTION', { expressions: [{ expression_class: 'BOUND_NEW' }] }, 'it has the expression BOUND_NEW'],
  ])('if a %s has %o', async (type, change, message) => {
    const all = await operators(SQL);
    Object.assign(all.find((operator) => operator.type === type)!, change);
    expect(() => assertKnownPlan(all[0])).toThrow(message);
  });
});

test('numbers of a plan are exact', async () => {
  const [projection] = await operators("select 9007199254740993, 'nan'::double, 1.0::double, '-9007199254740993 \"NaN'");
  const values = (projection as { expressions: { value: { value: unknown } }[] }).expressions.map(({ value }) => value.value);
  expect(values).toEqual(['9007199254740993', 'NaN', '1.0', '-9007199254740993 "NaN']);
});
