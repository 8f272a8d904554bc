/**
 * Finds the keyed inputs of a query (services/fuxi/keyed-query-contract.ts), by planning it over stubs with a filter on each column of its key.
 *
 * A plan proves something only for its own constant. One that contradicts a condition or a constant key of the query removes a whole branch, which
 * other keys need. So a plan counts only if it has all branches of the query, and two constants must agree.
 */

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { DuckDBConnection } from '@duckdb/node-api';
import { messageOf } from '../../base/errors.ts';
import { GenerationCache } from '../../base/generation-cache.ts';
import { jsonHash } from '../../base/json-hash.ts';
import { bindQuery, nodesIn, openPlanner, type Planner, parseExactly, quoted, quotedName } from '../../datasets/client.ts';
import type { TypedName } from '../../fuxi/cache-contract.ts';
import { findKeyColumns } from '../../fuxi/client.ts';
import type { CheckKey, KeyCheck, KeyedInput } from '../../fuxi/keyed-query-contract.ts';
import { sortsRows } from '../core/sorts-rows.ts';
import type { Constant, Operator } from '../plan/plan-format.ts';
import { countLeaves } from '../plan/plan-leaves.ts';
import { createStub, type Stub } from '../plan/plan-stages.ts';
import { columnsRead, fixedColumns, scansOf } from '../plan/pushed-filters.ts';
import { dependsOnOrder } from './depends-on-order.ts';
import { inlineViews, subquery } from './inline-views.ts';

/** A scheduled job has the same queries and columns in most runs. */
const CHECKS_CACHED = 500;
const PLANS_TO_AGREE = 2;

/** It removes a leaf of a correlated subquery, but only from a plan without a filter. Two plans with the same branches would then differ. */
const DELIMINATOR = 'deliminator';

/** Each type takes those that it can hold. They lie in the ranges that the conditions of queries usually leave. */
const CONSTANTS = [
  ...['101', '103', '2027', '2029', '1000003', '1000033', '7', '3'],
  ...['2041-03-07', '2043-05-11', '2026-03-07', '2025-05-11', '2019-03-07', '2017-05-11'],
  ...['true', 'false', '7f3c1d52-9be4-4a07-8c61-5d20e7b9a413', '2a9e6f04-c7d1-4b38-95fa-e1830b6c7d29'],
];

export function createKeyChecker(): CheckKey {
  const checks = new GenerationCache<KeyCheck>(CHECKS_CACHED);
  async function checkInPlanner(...request: Parameters<CheckKey>): Promise<KeyCheck> {
    const planner = await openPlanner(await mkdtemp(join(tmpdir(), 'feitian-key-')), { optimizersOff: [DELIMINATOR] });
    try {
      return await checkKey(planner, ...request);
    } finally {
      planner.close();
      await rm(planner.directory, { recursive: true, force: true });
    }
  }
  // The whole query needs no plan, and reports any mistake.
  return (...request) =>
    checks.orCompute(jsonHash(request), () => checkInPlanner(...request)).catch((error) => unplanned(messageOf(error)));
}

const unplanned = (problem: string): KeyCheck => ({
  whyWhole: `it can't be planned from the columns of its inputs: ${problem.split('\n', 1)[0]}`,
});

async function checkKey(planner: Planner, ...[query, given, by, versioned]: Parameters<CheckKey>): Promise<KeyCheck> {
  const tables = Object.entries(given).map(([name, columns]) => ({ name, columns: columns.map((column) => ({ ...column })) }));
  const { mismatch, ...bound } = await bindQuery(planner.connection, query, { tables, empty: [] });
  if (mismatch) return unplanned(mismatch.problem);
  const sql = inlineViews(bound.sql, bound.views);
  const connection = await planner.connect();
  const stubs: Stub[] = [];
  for (const table of tables) {
    const stub = await createStub(connection, { ...table, rows: 1e6, isSmall: false }, join(planner.directory, `${stubs.length}.parquet`));
    await connection.run(`create temp view ${quotedName(table.name)} as ${stub.sql}`);
    stubs.push(stub);
  }
  const described = await connection.runAndReadAll(`describe from ${subquery(sql)}`);
  const columns = described.getRows().map(([name, type]) => ({ name: String(name), type: String(type) }));
  const key = findKeyColumns(by, columns, 'result');
  if (typeof key === 'string') return { problem: key };

  const whyWhole = sortsRows(sql) ? 'it has "order by"' : await dependsOnOrder(connection, sql);
  if (whyWhole) return { whyWhole };
  const candidates = stubs.filter(({ name }) => versioned.includes(name));
  const inputs = await findKeyedInputs(connection, subquery(sql), key, candidates);
  const baseline = await findBaseline(connection, inlineViews(query.sql, query.views ?? []), Object.keys(inputs));
  return { columns, key: [...key], inputs, ...(baseline && { baseline }) };
}

/** The query without the rows of these tables. Undefined if that leaves it no source of rows. */
async function findBaseline(connection: DuckDBConnection, sql: string, keyed: readonly string[]): Promise<string | undefined> {
  if (keyed.length === 0) return undefined;
  const emptied = keyed.map((name) => ({ name, query: `from ${quotedName(name)} where false` }));
  const baseline = inlineViews(sql, emptied);
  const leaves = countLeaves(await planOf(connection, baseline));
  return Object.keys(leaves).length > 0 ? baseline : undefined;
}

async function findKeyedInputs(
  connection: DuckDBConnection,
  result: string,
  key: readonly TypedName[],
  stubs: readonly Stub[],
): Promise<Record<string, KeyedInput>> {
  const whole = await planOf(connection, `from ${result}`);
  const leaves = countLeaves(whole);
  const hasAllBranches = (plan: Operator): boolean => isDeepStrictEqual(countLeaves(plan), leaves);
  const inputs = new Map<Stub, KeyedInput>(
    stubs.map((stub) => [stub, { key: [], used: columnsRead(scansOf(whole, stub.path)), reachesNulls: false }]),
  );
  for (const column of key) {
    const filtered = `from ${result} as result where result.${quotedName(column.name)}`;
    const probes = await probeConstants(connection, filtered, column.type, hasAllBranches);
    const ofNulls = await planOf(connection, `${filtered} is null`);
    for (const [stub, input] of inputs) {
      const [first = [], ...others] = probes.map(({ plan, value }) => fixedColumns(scansOf(plan, stub.path), value));
      const own = first.find((name) => others.every((each) => each.includes(name)) && stub.types[name] === column.type);
      if (own === undefined) {
        inputs.delete(stub);
        continue;
      }
      const scans = scansOf(ofNulls, stub.path);
      input.key.push(own);
      input.reachesNulls ||= scans.length > 0 && !fixedColumns(scans, null).includes(own);
    }
  }
  return Object.fromEntries([...inputs].map(([{ name }, input]) => [name, input]));
}

/** Plans `<filtered> = <constant>`, each with its constant as a plan has it. None if too few constants give a plan that counts. */
async function probeConstants(
  connection: DuckDBConnection,
  filtered: string,
  type: string,
  counts: (plan: Operator) => boolean,
): Promise<{ plan: Operator; value: Constant['value'] }[]> {
  const probes: Awaited<ReturnType<typeof probeConstants>> = [];
  for (const text of CONSTANTS) {
    const constant = `try_cast(${quoted(text)} as ${type})`;
    const folded = nodesIn(await planOf(connection, `select ${constant}`)).find((node) => node.expression_class === 'BOUND_CONSTANT');
    const { value } = folded!.value as Constant;
    if (value === undefined || probes.some((probe) => jsonHash(probe.value) === jsonHash(value))) continue;
    const plan = await planOf(connection, `${filtered} = ${constant}`);
    if (counts(plan)) probes.push({ plan, value });
    if (probes.length === PLANS_TO_AGREE) return probes;
  }
  return [];
}

async function planOf(connection: DuckDBConnection, sql: string): Promise<Operator> {
  const answer = await connection.runAndReadAll(`select json_serialize_plan(${quoted(sql)}, optimize := true)::varchar`);
  const { error, error_message: message, plans } = parseExactly(String(answer.value(0, 0))) as Record<string, unknown>;
  if (error) throw new Error(String(message));
  return (plans as Operator[])[0]!;
}
