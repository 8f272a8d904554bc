/**
 * One attempt of a task with a private database: creates the file, runs the program on it, and writes the changed tables to Pangu. What the program
 * leaves is untrusted, so the runner opens it as the sandbox user, in a DuckDB without external access.
 */

import { lchown, mkdir, mkdtemp, readdir, rename, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { asWarnings, joinNotes } from '../../base/notes.ts';
import { quoted } from '../../base/sql-quote.ts';
import { duckDbMessage } from '../../datasets/duckdb/database.ts';
import type { InputCounts } from '../../datasets/files/open-input.ts';
import { FuxiError } from '../contract.ts';
import {
  attemptDirectory,
  DATABASE_NAME,
  type DatabaseResult,
  type DuckDbProgram,
  type GivenDatabase,
  resultPath,
} from '../duckdb-contract.ts';
import type { RelationWriter } from '../engine-contract.ts';
import { removeAttemptFiles } from '../files/local-files.ts';
import { openAttemptDatabase, withDatabase } from '../functions/attempt-database.ts';
import { seenByProgram } from '../functions/start-function.ts';
import type { AttemptLog } from '../runner/attempt-log.ts';
import { prepareCommand } from '../runner/command/prepare-command.ts';
import { becomeUser } from '../runner/isolation/sandbox.ts';
import type { AttemptAssignment } from '../runner/messages.ts';
import type { PreparedProgram, RunnerServices } from '../runner/runner-services.ts';
import { type CreatedDatabase, createDatabase, fetchRows } from './create-database.ts';
import { type LeftDatabase, readDatabase } from './read-database.ts';
import { copyDriver, runDbt } from './run-dbt.ts';

interface Attempt {
  assignment: AttemptAssignment;
  services: RunnerServices;
  log: AttemptLog;
  writer: RelationWriter;
}

export async function prepareDuckDb(
  program: DuckDbProgram,
  assignment: AttemptAssignment,
  services: RunnerServices,
  log: AttemptLog,
): Promise<PreparedProgram> {
  const { duckdb } = program;
  const pangu = await services.pangu();
  const given: GivenDatabase = JSON.parse(String(await pangu.readFile(duckdb.given!)));
  const attempt: Attempt = { assignment, services, log, writer: await services.engine.loadRelationWriter() };
  const writeResult = (result: Partial<DatabaseResult>): Promise<unknown> =>
    pangu.writeFile(resultPath(assignment.job.runId, assignment.task, assignment.attempt), JSON.stringify(result), { parents: true });
  return {
    async run(input, output, counts) {
      const { file, restored, warnings } = await createFile(attempt, program, given, counts);
      const env = variablesOf(seenByProgram(file, services));
      const dbt = duckdb.dbt && (await runDbt(program, given, attempt, env));
      if (dbt?.lacksInputs) {
        await writeResult({ needs: dbt.needs });
        await leaveSandbox(attempt);
        await rm(dirname(file), { recursive: true, force: true });
        return { report: { lacksInputs: true } };
      }
      const withVariables = { ...assignment, env: { ...env, ...assignment.env } };
      if (!dbt) await prepareCommand(program, withVariables, services, log).run(input, output, counts);
      await leaveSandbox(attempt);
      const models = new Map(Object.entries(dbt?.models ?? {}));
      const changes = await readFile(attempt, file, { duckdb, given, restored, models });
      const notes = joinNotes(asWarnings([...warnings, ...(dbt?.warnings ?? [])]), dbt?.notes, changes);
      await writeResult({ ...changes, ...notes, needs: dbt?.needs ?? given.needs, built: dbt?.built ?? [] });
      await rm(dirname(file), { recursive: true, force: true });
      const files = changes.relations.flatMap(({ change: { content } }) => (content.kind === 'table' ? content.files : []));
      return { recordsOut: files.reduce((sum, { rows }) => sum + rows, 0), bytesOut: files.reduce((sum, { size }) => sum + size, 0) };
    },
  };
}

const variablesOf = (file: string): Record<string, string> => ({
  FEITIAN_DUCKDB: file,
  // dlt then needs no setting, and takes its state from the file, and not from an earlier run on this node.
  DESTINATION__DUCKDB__CREDENTIALS: file,
  DLT_DATA_DIR: join(dirname(file), 'dlt'),
  RUNTIME__DLTHUB_TELEMETRY: 'false',
  DO_NOT_TRACK: '1',
  TZ: 'UTC',
});

/** The file is built where no program can reach it, and then moved to the program's temporary directory. */
async function createFile(
  { assignment, services, writer }: Attempt,
  { duckdb }: DuckDbProgram,
  given: GivenDatabase,
  counts: InputCounts,
): Promise<CreatedDatabase & { file: string }> {
  const directory = await mkdtemp(join(services.scratchDirectory, 'duckdb-'));
  const home = join(directory, basename(directory));
  const name = `${DATABASE_NAME}.duckdb`;
  await mkdir(home);
  const created = await withDatabase(assignment.resources, directory, async (connection) => {
    await fetchRows(connection, given, services, { directory, counts });
    return createDatabase(connection, given, join(home, name));
  }).catch((error) => Promise.reject(writer.asTaskError(error, 'while its tables were fetched: ')));
  if (duckdb.dbt) await copyDriver(home);
  const uid = services.sandbox?.uid;
  if (uid !== undefined) for (const path of ['.', ...(await readdir(home, { recursive: true }))]) await lchown(join(home, path), uid, uid);
  await rename(home, join(services.tmpDirectory, basename(home)));
  await rm(directory, { recursive: true });
  return { ...created, file: join(services.tmpDirectory, basename(home), name) };
}

/** Call it when the program has ended. The runner can't become root again, so it runs nothing else. */
async function leaveSandbox({ services }: Attempt): Promise<void> {
  if (!services.sandbox) return;
  // The sandbox user may be unable to read Feitian's code.
  await services.fileInput({ kind: 'parquet' });
  await removeAttemptFiles(services);
  services.history.isSpent = true;
  becomeUser(services.sandbox, services);
}

async function readFile(
  { assignment, services, writer }: Attempt,
  file: string,
  left: Omit<LeftDatabase, 'workspace' | 'plain' | 'writer'>,
): ReturnType<typeof readDatabase> {
  const { resources, job, task, attempt } = assignment;
  const directory = await mkdtemp(join(services.scratchDirectory, 'duckdb-'));
  const database = await openAttemptDatabase(resources, directory, [dirname(file)], { settings: { preserve_insertion_order: 'false' } });
  const plain = await openAttemptDatabase(resources, directory);
  try {
    const { connection } = database;
    await connection.run(`attach ${quoted(file)} as ${DATABASE_NAME} (type duckdb, read_only)`).catch((error) => {
      throw new FuxiError(
        'InvalidJob',
        `the program's database can't be opened; keep the file, and use DuckDB 1.5: ${duckDbMessage(error)}`,
      );
    });
    const to = attemptDirectory(job.runId, task, attempt);
    const options = { signal: new AbortController().signal, mayWriteVectors: false, allowsPortable: true };
    const workspace = { connection, directory, pangu: await services.pangu(), to, ...options };
    return await readDatabase({ ...left, workspace, plain: plain.connection, writer });
  } finally {
    database.close();
    plain.close();
    await rm(directory, { recursive: true, force: true });
  }
}
