/** Rewrites the files of a large `update`, `delete` or `merge`, or of a compaction, in a job. Only the changes pass through this process. */
import { createReadStream } from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import type { DuckDBConnection } from '@duckdb/node-api';
import { quoted } from '../../datasets/client.ts';
import type { QueryPlan } from '../../fuxi/query-contract.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import { LARGE_PARTITIONS_MIN, PART_BYTES, partitionsFor } from '../core/query-size.ts';
import type { TableFile } from '../core/stored-table.ts';
import type { WrittenFiles } from '../engine/changes/rewrite-file.ts';
import type { Workspace } from '../loads/plan-load.ts';
import { type Files, planTableWork, readWrittenFiles, sizeOfFiles, type TableWork } from '../tasks/table-work.ts';
import { toStoredTypes } from './exact-result.ts';

export interface ChangedFile extends TableFile {
  /** A query for its matching rows. Absent in a compaction. */
  changes?: string;
}

export interface RewriteRequest {
  sql: string;
  user: string;
  work: TableWork;
  files: ChangedFile[];
  /** Moves the new files out of the query's directory. */
  adopt(files: TableFile[]): Promise<TableFile[]>;
}

/** Writing a byte takes much longer than reading it. */
const REWRITE_BYTES = PART_BYTES / 4;

/** @param job.run runs a plan, and returns the paths of its outputs */
export async function rewriteInTasks(
  pangu: PanguClient,
  { connection, directory }: Workspace,
  { work, files, adopt }: RewriteRequest,
  job: { directory: string; run(plan: QueryPlan): Promise<string[]> },
  signal: AbortSignal,
): Promise<WrittenFiles> {
  const [local, units] = [join(directory, 'changes.parquet'), [] as Files[]];
  for (const [i, { path, size, changes }] of files.entries()) {
    units.push([{ path, size }]);
    if (changes === undefined) continue;
    const uploaded = `${job.directory}/changes/${i}`;
    const stored = toStoredTypes(`from ${changes}`, await columnsOf(connection, changes));
    await connection.run(`copy (${stored}) to ${quoted(local)} (format parquet)`);
    const bytes = createReadStream(local);
    await pipeline(bytes, pangu.createWriteStream(uploaded, { parents: true }), { signal });
    units[i]!.push({ path: uploaded, size: bytes.bytesRead });
  }
  const instances = partitionsFor(sizeOfFiles(files), LARGE_PARTITIONS_MIN, REWRITE_BYTES);
  const lists = await job.run(planTableWork(work, units, instances, job.directory));
  const written = await readWrittenFiles(pangu, lists);
  return { ...written, add: await adopt(written.add), returned: await adopt(written.returned) };
}

async function columnsOf(connection: DuckDBConnection, rows: string): Promise<{ name: string; type: string }[]> {
  const described = await connection.runAndReadAll(`select column_name, column_type from (describe from ${rows})`);
  return described.getRows().map(([name, type]) => ({ name: String(name), type: String(type) }));
}
