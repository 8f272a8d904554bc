import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createReadStream } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { pipeline } from 'node:stream/promises';
import { fileURLToPath } from 'node:url';
import { DuckDBInstance } from '@duckdb/node-api';
import postgres from 'postgres';
import type { ClusterInfo } from '../../../infra/cluster/launch.ts';
import type { TestCluster } from '../../helpers/cluster.ts';

export interface Answer {
  ms: number;
  rows: (string | null)[][];
}

export interface System {
  name: string;
  /** @param query its number in TPC-H @param round makes its text new, since results of queries are kept */
  ask(query: string, round: number): Promise<Answer>;
  close(): Promise<void>;
}

/** What all of them get. */
export interface Limits {
  threads: number;
  memoryMiB: number;
}

/** @param max how many connections there can be */
export async function connectSql({ sql }: ClusterInfo, max = 1): Promise<postgres.Sql> {
  const { address, user, passwordFile } = sql!;
  const { hostname, port } = new URL(`tcp://${address}`);
  const password = await readFile(passwordFile!, 'utf8');
  return postgres({ host: hostname, port: Number(port), username: user!, password, database: 'feitian', max, onnotice: () => {} });
}

/** Through the Postgres protocol, over views on Parquet files in Pangu. */
export async function openFeitian(info: ClusterInfo, queries: Record<string, string>, files: Record<string, string>): Promise<System> {
  const sql = await connectSql(info);
  for (const [table, path] of Object.entries(files)) await sql.unsafe(`create or replace view ${table} as from '${path}'`);
  return {
    name: 'Feitian',
    async ask(query, round) {
      const startedMs = performance.now();
      const rows = await sql.unsafe(queries[query]!.replace(/\w+/, `$& /* ${round} */`)).raw();
      const ms = performance.now() - startedMs;
      return { ms, rows: rows.map((row) => row.map((value) => (value === null ? null : String(value)))) };
    },
    close: () => sql.end(),
  };
}

/** On local files, in this process. It is the same version as in Feitian. */
export async function openDuckDb(data: string, queries: Record<string, string>, { threads, memoryMiB }: Limits): Promise<System> {
  const instance = await DuckDBInstance.create(':memory:', {
    threads: String(threads),
    memory_limit: `${memoryMiB}MiB`,
    temp_directory: `${data}.duckdb`,
  });
  const connection = await instance.connect();
  for (const table of await tablesIn(data)) await connection.run(`create view ${table} as from read_parquet('${data}/${table}/*.parquet')`);
  return {
    name: 'DuckDB',
    async ask(query) {
      const startedMs = performance.now();
      const answer = await connection.runAndReadAll(queries[query]!);
      const ms = performance.now() - startedMs;
      return { ms, rows: answer.getRows().map((row) => row.map((value) => (value === null ? null : String(value)))) };
    },
    async close() {
      connection.closeSync();
      instance.closeSync();
    },
  };
}

/** On local files. @param python a program with the package `pyspark` */
export function openSpark(python: string, data: string, { threads, memoryMiB }: Limits): System {
  const script = fileURLToPath(new URL('spark.py', import.meta.url));
  const child: ChildProcessWithoutNullStreams = spawn(python, [script, data, String(threads), String(Math.ceil(memoryMiB / 1024))], {
    env: { ...process.env, SPARK_LOCAL_IP: '127.0.0.1' },
  });
  let told = '';
  child.stderr.on('data', (bytes: Buffer) => {
    told = (told + bytes).slice(-2_000);
  });
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  return {
    name: 'Spark',
    async ask(query) {
      child.stdin.write(`${query}\n`);
      const { value, done } = await lines.next();
      if (done) throw new Error(`Spark ended: ${told}`);
      return JSON.parse(value);
    },
    async close() {
      child.stdin.end();
      if (child.exitCode === null) await once(child, 'close');
    },
  };
}

export async function tablesIn(data: string): Promise<string[]> {
  return (await readdir(data, { withFileTypes: true })).filter((entry) => entry.isDirectory()).map(({ name }) => name);
}

/** Copies tables from the local disk into Pangu. @returns the path of each */
export async function storeTables({ pangu }: TestCluster, data: string): Promise<Record<string, string>> {
  const paths: Record<string, string> = {};
  for (const table of await tablesIn(data)) {
    paths[table] = `pangu://${pangu.cluster}/tables/${table}`;
    for (const file of await readdir(join(data, table)))
      await pipeline(createReadStream(join(data, table, file)), pangu.createWriteStream(`${paths[table]}/${file}`, { parents: true }));
  }
  return paths;
}
