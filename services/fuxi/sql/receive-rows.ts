/** For a stage of a distributed query: fetches the rows that an upstream stage sent to this instance into local Parquet files, not into memory. */

import { open } from 'node:fs/promises';
import { join } from 'node:path';
import type { DuckDBConnection } from '@duckdb/node-api';
import { quotedName } from '../../base/sql-quote.ts';
import type { StoredFile } from '../../datasets/duckdb/store-input.ts';
import { nullColumnSql, pathListSql } from '../../datasets/duckdb/stored-files.ts';
import { recycleBytes } from '../../pangu/client.ts';
import type { PanguFile } from '../../pangu/contract.ts';
import { FuxiError, type ShuffleSource } from '../contract.ts';
import { numbersIn } from '../core/plan/instance-ranges.ts';
import { shareOf } from '../core/plan/stage-part.ts';
import type { RunExtent } from '../core/records/shuffle-file.ts';
import type { QueryStage, StageRead } from '../query-contract.ts';
import { findPartitions, readExactly } from '../runner/input/find-run.ts';
import { listSources, withFile } from '../runner/input/input-shuffle.ts';
import { readSources } from '../runner/input/read-sources.ts';
import type { StageRun } from './run-stage.ts';

type ReadStage = Extract<StageRead, { stage: string }>;

/** Buffer size for each file being fetched. */
const FETCH_BYTES = 1 << 20;

/** @returns a query that selects the rows */
export async function receiveRows(
  connection: DuckDBConnection,
  table: string,
  read: ReadStage,
  run: StageRun,
  directory: string,
): Promise<string> {
  const { order, services, counts } = run;
  const pangu = await services.pangu();
  const { source, instances, partitions, isHashed = false } = upstreamReadOf(table, read, run);
  const sources = listSources(source, order.instance).filter(({ instance }) => instances(instance));
  const files = await readSources(sources, ({ instance, path }, answered) =>
    withFile(pangu, path, async (file) => {
      const runs = await findPartitions(pangu, file, partitions);
      answered();
      const stored: StoredFile[] = [];
      for (const [i, part] of runs.entries()) {
        if (part.length === 0) continue;
        const path = join(directory, `${instance}.${partitions[i]}.parquet`);
        await storeRun(file, part, path);
        stored.push({ path, source: read.stage });
      }
      counts.bytesIn += runs.reduce((sum, { length }) => sum + length, 0);
      counts.recordsIn += runs.reduce((sum, { records }) => sum + records, 0);
      return stored;
    }),
  );
  const { columns } = read;
  const all = files.flat();
  if (all.length > 0 && isHashed) await refuseOtherVersion(connection, read.stage, all);
  if (all.length === 0) return `select ${columns.map(nullColumnSql).join(', ')} where false`;
  const typed = columns.map(({ name, type }) => `cast(${quotedName(name)} as ${type}) as ${quotedName(name)}`);
  return `select ${typed.join(', ')} from read_parquet(${pathListSql(all)}, hive_partitioning = false)`;
}

interface UpstreamRead {
  source: ShuffleSource;
  /** Whether this upstream instance can have rows for the reader. */
  instances(instance: number): boolean;
  partitions: number[];
  /** Rows were partitioned by DuckDB's hash function or sort keys. */
  isHashed?: boolean;
}

/** The upstream stage assigns rows to partitions by a hash of columns, or (`sends: 'own'`) its instance n writes only partition n. */
function upstreamReadOf(
  table: string,
  { stage: name, rows }: ReadStage,
  { plan, stage, order: { input, instance } }: StageRun,
): UpstreamRead {
  const source = input.kind === 'shuffle' ? input.from.find(({ task }) => task === name) : undefined;
  if (!source) throw new FuxiError('InvalidJob', `the job has no pipe from ${name} to ${stage.name}`);
  const { sends } = plan.stages.find((each) => each.name === name)!;
  if (rows === 'partition' && stage.instances === 'all') {
    const share = shareOf(stage, instance);
    const writers = [...(sends === 'own' ? [share] : []), ...(share.slice?.read === table ? [share.slice] : [])];
    const instances = (writer: number): boolean => writers.every(({ from, to }) => writer >= from && writer < to);
    return { source, instances, partitions: numbersIn([[share.from, share.to]]), isHashed: sends !== 'own' };
  }
  return { source, instances: () => true, partitions: Array.from({ length: partitionCountOf(sends, plan.partitions) }, (_, i) => i) };
}

/** During an upgrade, nodes can run different DuckDB versions. Their hashes may differ, which would send equal keys to different partitions. */
async function refuseOtherVersion(connection: DuckDBConnection, stage: string, files: readonly StoredFile[]): Promise<void> {
  const found = await connection.runAndReadAll(
    `select split_part(created_by, ' ', 3) as other, version() as own from parquet_file_metadata(${pathListSql(files)}) where other <> own limit 1`,
  );
  for (const [other, own] of found.getRows())
    throw new FuxiError(
      'ProgramFailed',
      `${stage} was run with DuckDB ${other}, and this node has ${own}; run the query again when all nodes have the same version`,
    );
}

/** Output that no stage reads by partition is a single partition. */
export const partitionCountOf = (sends: QueryStage['sends'], partitions: number): number => (sends === undefined ? 1 : partitions);

async function storeRun(file: PanguFile, { offset, length }: RunExtent, path: string): Promise<void> {
  const stored = await open(path, 'w');
  try {
    for (let done = 0; done < length; done += FETCH_BYTES) {
      const bytes = await readExactly(file, offset + done, Math.min(FETCH_BYTES, length - done));
      await stored.writeFile(bytes);
      recycleBytes(bytes);
    }
  } finally {
    await stored.close();
  }
}
