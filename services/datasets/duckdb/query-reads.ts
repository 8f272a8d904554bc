/**
 * Derives projection, predicate and limit pushdown for a query's tables from DuckDB's plan. The plan is made over *stubs*: empty files with the real
 * files' columns. Stubs have no statistics, so this plan reads at least as much as one over the real files.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { DuckDBConnection } from '@duckdb/node-api';
import { quoted, quotedName } from '../../base/sql-quote.ts';
import { parseRounded } from '../core/duckdb-json.ts';
import type { TableReads } from '../core/needed-parts.ts';
import type { Filter } from '../core/value-range.ts';
import { pinTimeSql } from './fixed-time.ts';
import type { Planner } from './planner.ts';
import { createStub, type PlannedTable, type Stub } from './stubs.ts';
import type { Node } from './syntax-tree.ts';

const EVERYTHING: TableReads = { filters: [new Map()], rowsMax: Number.POSITIVE_INFINITY };

/** The columns, filters and row limit that the query needs, by table name. Pins `now()` in `queryConnection` too, to match the plan. */
export async function derivePushdown(
  planner: Planner,
  queryConnection: DuckDBConnection,
  sql: string,
  tables: readonly PlannedTable[],
): Promise<ReadonlyMap<string, TableReads>> {
  const directory = await mkdtemp(join(planner.directory, 'plan-'));
  const connection = await planner.connect();
  try {
    const time = pinTimeSql(sql, new Date());
    if (time !== '') for (const each of [connection, queryConnection]) await each.run(time);
    const stubs = new Map<string, Stub>();
    for (const [i, table] of tables.entries())
      if (table.query !== undefined) await connection.run(`create temp view ${quotedName(table.name)} as ${table.query}`);
      else stubs.set(table.name, await createStub(connection, table, join(directory, `${i}`)));
    const answer = await connection.runAndReadAll(`select json_serialize_plan(${quoted(sql)}, optimize := true)::varchar`);
    const json = String(answer.getRows()[0]![0]);
    // The text is empty if the plan has a constant of the type BIT or BIGNUM.
    const plan = json === '' ? undefined : (parseRounded(json) as { error: boolean; plans?: Node[] });
    if (!plan || plan.error) return new Map(tables.map(({ name }) => [name, EVERYTHING]));
    const scans = scansIn(plan.plans);
    return new Map([...stubs].map(([name, stub]) => [name, readsOfTable(scans, stub)]));
  } finally {
    connection.closeSync();
    await rm(directory, { recursive: true, force: true });
  }
}

interface Scan {
  paths: string[];
  columns: string[];
  filters: Map<string, Filter>;
  rowsMax: number;
}

function readsOfTable(all: readonly Scan[], { paths, names }: Stub): TableReads {
  const partitionIndexes = new Map(paths.map((path, i) => [path, i]));
  const scans = all.filter((scan) => scan.paths.some((path) => partitionIndexes.has(path)));
  const nameOf = (column: string): string => names.get(column) ?? column;
  // A limit can't be pushed down if different scans read different partitions.
  const readsAllPartitions = (scan: Scan): boolean => scans.length === 1 || scan.paths.length === paths.length;
  // The plan has already pruned on the partition columns (`p0`, `p1` … in the stubs), but the real query still has to read them.
  const partitionColumns = [...names.keys()].filter((column) => column.startsWith('p'));
  return {
    columns: new Set(scans.flatMap(({ columns }) => [...columns, ...partitionColumns].map(nameOf))),
    filters: scans.map(({ filters }) => new Map([...filters].map(([column, filter]) => [nameOf(column), filter]))),
    ...(paths.length > 1 ? { partitions: scans.map((scan) => new Set(scan.paths.map((path) => partitionIndexes.get(path)!))) } : {}),
    rowsMax: Math.max(0, ...scans.map((scan) => (readsAllPartitions(scan) ? scan.rowsMax : Number.POSITIVE_INFINITY))),
  };
}

/** @param rowsMax how many rows the parent operator consumes */
function scansIn(plan: unknown, rowsMax = Number.POSITIVE_INFINITY): Scan[] {
  if (Array.isArray(plan)) return plan.flatMap((part) => scansIn(part, rowsMax));
  if (typeof plan !== 'object' || plan === null) return [];
  const node = plan as Node;
  if (node.type === 'LOGICAL_GET') return [scanOf(node, rowsMax)];
  const taken = node.type === 'LOGICAL_LIMIT' ? limitOf(node) : node.type === 'LOGICAL_PROJECTION' ? rowsMax : undefined;
  return Object.values(node).flatMap((part) => scansIn(part, taken));
}

/** A LOGICAL_GET node. Filter keys and column indexes index `names`; larger values are virtual columns, such as the row number. */
interface Get {
  names: string[];
  column_indexes: { index: number }[];
  table_filters: { filters: { key: number; value: Filter }[] };
  function_data?: { files?: string[] };
  extra_info?: { sample_options?: unknown };
}

function scanOf(node: Node, rowsMax: number): Scan {
  const { names, column_indexes: read, table_filters: filters, function_data: data, extra_info: info } = node as unknown as Get;
  const byColumn = new Map(filters.filters.map(({ key, value }) => [names[key] ?? '', value]));
  const isWhole = byColumn.size === 0 && !info?.sample_options;
  return {
    paths: data?.files ?? [],
    columns: read.flatMap(({ index }) => names[index] ?? []),
    filters: byColumn,
    rowsMax: isWhole ? rowsMax : Number.POSITIVE_INFINITY,
  };
}

function limitOf({ limit_val: limit, offset_val: offset }: Node): number {
  const [rows, skippedRows] = [limit, offset].map((value) => {
    const { type, constant_integer: count } = value as { type: string; constant_integer: number };
    return type === 'CONSTANT_VALUE' ? count : type === 'UNSET' ? 0 : Number.POSITIVE_INFINITY;
  });
  return (limit as { type: string }).type === 'UNSET' ? Number.POSITIVE_INFINITY : rows! + skippedRows!;
}
