/**
 * Runs all queries of TPC-H or TPC-DS as jobs on a cluster of four nodes, while one node after another is killed, and compares the answers with DuckDB's own. It also tells
 * how evenly the instances share the work, and what one instance does alone.
 *
 *     npx tsx test/bench/odps/check-on-cluster.ts DIRECTORY [QUERY …]
 *
 * `make-data.py` writes the directory.
 */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { DuckDBInstance, type DuckDBValue } from '@duckdb/node-api';
import { traceJob } from '../../../infra/operations/job-trace.ts';
import { createWorkflowPort } from '../../../infra/temporal/workflow-port.ts';
import { openDatabase } from '../../../services/base/database.ts';
import { messageOf } from '../../../services/base/errors.ts';
import { connectObjects } from '../../../services/datasets/client.ts';
import type { StageProgress } from '../../../services/odps/contract.ts';
import { createSqlEngine } from '../../../services/odps/engine/engine.ts';
import { stagesId } from '../../../services/odps/query-contract.ts';
import type { SqlSession } from '../../../services/odps/session-contract.ts';
import { createTableStore } from '../../../services/odps/store/table-store.ts';
import { ossFilesService } from '../../../services/oss/files-contract.ts';
import { joinAsAdmin, openCluster, type TestCluster } from '../../helpers/cluster.ts';
import { comparable } from '../../services/odps/plan/compare-rows.ts';
import { type Result, read } from '../../services/odps/plan/run-stages.ts';
import { Shares } from './shares.ts';
import { storeTables, tablesIn } from './systems.ts';

const NODES = 4;
/** A node is dead for so long, and the next one dies as long after its return. */
const DEAD_MS = 5_000;
const ALIVE_MS = 10_000;

const [directory, ...asked] = process.argv.slice(2);
if (directory === undefined) throw new Error('name the directory with the tables');
const connection = await (await DuckDBInstance.create(':memory:', { threads: '2' })).connect();
const test = await openCluster({ nodes: NODES });
const ended = new AbortController();
let stages: StageProgress[] = [];
/** Set by the most recent query. */
let workflowId = '';
const shares = new Shares();
const alone: string[] = [];
let wrong = 0;
try {
  const paths = await storeTables(test, directory);
  const { session, close } = await openSession(test);
  for (const table of await tablesIn(directory)) {
    await connection.run(`create view ${table} as from read_parquet('${directory}/${table}/*.parquet')`);
    await ask(session, `create view ${table} as from '${paths[table]}'`);
  }
  const killing = killNodes(test, ended.signal);
  const queries = JSON.parse(await readFile(join(directory, 'queries.json'), 'utf8')) as Record<string, string>;
  for (const [number, text] of Object.entries(queries)) {
    if (asked.length > 0 && !asked.includes(number)) continue;
    const sql = text.trim().replace(/;$/, '');
    const expected = comparable(await read(connection, sql)).join('\n');
    const startedMs = performance.now();
    const { outcome, notes } = await ask(session, sql).then(
      (answer) => ({ outcome: comparable(answer).join('\n') === expected ? 'right' : 'WRONG', notes: answer.notes }),
      (error) => ({ outcome: `FAILED ${messageOf(error)}`, notes: [] }),
    );
    if (outcome !== 'right') wrong++;
    const job = stagesId(workflowId);
    const attempts = await traceJob(test.temporal, job, (await test.temporal.workflow.getHandle(job).describe()).runId);
    shares.add(attempts);
    if (stages.every(({ instances }) => instances === 1)) alone.push(number);
    const instances = stages.map((stage) => stage.instances).join(' ');
    const seconds = ((performance.now() - startedMs) / 1000).toFixed(1);
    console.log(`${number.padStart(3)} ${outcome}  ${stages.length} stages (${instances})  ${seconds} s  ${new Shares().add(attempts)}`);
    for (const note of notes) console.log(`      ${note}`);
    stages = [];
  }
  ended.abort();
  const kills = await killing;
  console.log(`${wrong} wrong; a node was killed ${kills} times; ${shares}; as one task: ${alone.join(', ') || 'none'}`);
  await close();
} finally {
  ended.abort();
  await test.stop();
}
process.exit(wrong === 0 ? 0 : 1);

/** The engine of the service, but in this process, and everything is too large for it. */
async function openSession({ cluster: { info }, pangu, dir }: TestCluster): Promise<{ session: SqlSession; close(): Promise<void> }> {
  const database = openDatabase(info.postgres.url);
  const workflows = await createWorkflowPort(info.temporal);
  const { kuafu, leave } = await joinAsAdmin(info, 'check');
  const engine = await createSqlEngine({
    cluster: info.name,
    storage: { pangu, objects: async () => connectObjects(kuafu, info.name) },
    files: { pangu, objects: kuafu.service(ossFilesService, `nuwa://${info.name}/oss/`) },
    store: createTableStore(database.db, pangu),
    scratchDirectory: join(dir, 'check'),
    memoryMiB: 1024,
    spillMiB: 1024,
    threads: 1,
    inputBytesMax: 0,
    limitOf: async () => undefined,
    workflows: async () => ({
      startQuery(id, document) {
        workflowId = id;
        return workflows.startQuery(id, document);
      },
    }),
  });
  const user = { name: 'check', capabilities: [], may: () => true };
  return {
    session: await engine.open(user, (seen) => {
      stages = seen;
    }),
    async close() {
      await engine.close();
      await workflows.close();
      await database.close();
      await leave();
    },
  };
}

async function ask(session: SqlSession, sql: string): Promise<Result & { notes: readonly string[] }> {
  const query = await session.prepare(sql);
  const { columns, rows: portions, notes = [] } = await query.run([], new AbortController().signal);
  const rows: DuckDBValue[][] = [];
  for await (const portion of portions) rows.push(...portion);
  query.close();
  return { names: columns.map(({ name }) => name), types: columns.map(({ type }) => String(type)), rows, notes };
}

/** @returns how many were killed */
async function killNodes({ cluster }: TestCluster, signal: AbortSignal): Promise<number> {
  for (let kills = 0; ; kills++) {
    await delay(ALIVE_MS, undefined, { signal }).catch(() => {});
    if (signal.aborted) return kills;
    const node = `node-${1 + (kills % NODES)}`;
    await cluster.holdNode(node);
    await delay(DEAD_MS);
    await cluster.releaseNode(node);
  }
}
