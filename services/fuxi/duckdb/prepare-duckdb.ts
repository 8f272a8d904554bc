/**
 * One attempt of a task with a private database: creates the file, runs the program on it, and writes the changed tables to Pangu. What the program
 * leaves is untrusted, so the runner opens it as the sandbox user, in a DuckDB without external access.
 */

import { mkdtemp, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import type { DuckDBConnection } from '@duckdb/node-api';
import { vectorAt } from '../../base/deletion-vectors.ts';
import { newId } from '../../base/ids.ts';
import { asWarnings, joinNotes } from '../../base/notes.ts';
import { quoted, quotedName } from '../../base/sql-quote.ts';
import { duckDbMessage } from '../../datasets/duckdb/database.ts';
import type { InputCounts } from '../../datasets/files/open-input.ts';
import { FuxiError } from '../contract.ts';
import { filesOf, layoutOf } from '../core/duckdb/layout.ts';
import { nameProblem, ownSchemaOf } from '../core/duckdb/names.ts';
import {
  attemptDirectory,
  catalogueName,
  type DatabaseResult,
  type DuckDbProgram,
  type FailedTests,
  type GivenDatabase,
  type PrivateDatabase,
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
import { NeedsNewRunner } from '../runner/module/history.ts';
import type { PreparedProgram, RunnerServices } from '../runner/runner-services.ts';
import { createDatabase, fetchRows, rowsSql } from './create-database.ts';
import { DLT_DIRECTORY, DLT_LOADS_TABLE, loadsOf, restoreDltState } from './dlt-state.ts';
import { giveDirectory } from './give-directory.ts';
import { type LeftDatabase, readDatabase, readFailingRows } from './read-database.ts';
import { duckDbMemoryOf, runDbt } from './run-dbt.ts';

interface Attempt {
  assignment: AttemptAssignment;
  services: RunnerServices;
  log: AttemptLog;
  writer: RelationWriter;
  /** Where the program has its database. */
  file: string;
}

export async function prepareDuckDb(
  program: DuckDbProgram,
  assignment: AttemptAssignment,
  services: RunnerServices,
  log: AttemptLog,
): Promise<PreparedProgram> {
  // An earlier attempt of this task has dropped the privileges that the sandbox needs.
  if (services.sandbox && services.history.isSpent) throw new NeedsNewRunner();
  const { duckdb } = program;
  const pangu = await services.pangu();
  const given: GivenDatabase = JSON.parse(String(await pangu.readFile(duckdb.given!)));
  const layout = layoutOf(given);
  // An earlier attempt's program has chosen the name.
  if (nameProblem(layout.database)) throw new FuxiError('InvalidJob', `the database can't have the name ${layout.database}`);
  const file = join(services.tmpDirectory, newId('duckdb'), filesOf(layout).get(layout.database)!);
  const env = { ...variablesOf(seenByProgram(file, services)), ...assignment.env };
  const attempt: Attempt = { assignment: { ...assignment, env }, services, log, file, writer: await services.engine.loadRelationWriter() };
  const writeResult = (result: Partial<DatabaseResult> | FailedTests): Promise<unknown> =>
    pangu.writeFile(resultPath(assignment.job.runId, assignment.task, assignment.attempt), JSON.stringify(result), { parents: true });
  return {
    async run(input, output, counts) {
      const creation = createFiles(attempt, duckdb, given, counts);
      const [created, dbt] = await allOrFirstError(creation, duckdb.dbt && runDbt(program, given, attempt, creation));
      if (!dbt) await prepareCommand(program, attempt.assignment, services, log).run(input, output, counts);
      if (dbt?.kind === 'build' && dbt.lacksInputs) {
        await writeResult({ needs: dbt.needs });
        return { report: { lacksInputs: true } };
      }
      await dropPrivileges(services);
      const begun = { duckdb, given, created, home: dirname(file) };
      if (dbt?.kind === 'failedTests') {
        const failingRows = await withLeftFiles(attempt, begun, (left) => readFailingRows(left, dbt.storedFailures));
        await writeResult({ failure: dbt.message, failingRows });
        return {};
      }
      const changes = await withLeftFiles(attempt, begun, (left) => readDatabase({ ...left, dbt }));
      const notes = joinNotes(asWarnings([...created.warnings, ...(dbt?.warnings ?? [])]), dbt?.notes, changes);
      await writeResult({ ...changes, ...notes, needs: dbt?.needs ?? given.needs, built: dbt?.built ?? [], declared: dbt?.declared });
      const added = changes.relations.flatMap(({ change: { content } }) => (content.kind === 'table' ? content.files : []));
      const files = added.filter(({ path }) => !vectorAt(path));
      return { recordsOut: files.reduce((sum, { rows }) => sum + rows, 0), bytesOut: files.reduce((sum, { size }) => sum + size, 0) };
    },
  };
}

/** Unlike `Promise.all`, it leaves nothing running after a failure. */
async function allOrFirstError<A, B>(a: Promise<A>, b: Promise<B> | undefined): Promise<[A, B | undefined]> {
  await Promise.allSettled([a, b]);
  return [await a, await b];
}

const variablesOf = (file: string): Record<string, string> => ({
  FEITIAN_DUCKDB: file,
  // dlt then needs no setting, and finds the state of the last published run, and not that of an earlier run on this node.
  DESTINATION__DUCKDB__CREDENTIALS: file,
  DLT_DATA_DIR: join(dirname(file), DLT_DIRECTORY),
  RUNTIME__DLTHUB_TELEMETRY: 'false',
  DO_NOT_TRACK: '1',
  TZ: 'UTC',
});

function createFiles(
  { assignment, services, writer, file }: Attempt,
  duckdb: PrivateDatabase,
  given: GivenDatabase,
  counts: InputCounts,
): Promise<LeftDatabase['created']> {
  // The file lives for one attempt, and compressing its rows would take longer than copying them.
  const options = { memoryMiB: duckDbMemoryOf(assignment.resources), settings: { force_compression: 'uncompressed' } };
  return giveDirectory(services, basename(dirname(file)), (home) => {
    const directory = dirname(home);
    const create = async (connection: DuckDBConnection): Promise<LeftDatabase['created']> => {
      await fetchRows(connection, given, services, { directory, counts });
      const created = await createDatabase(connection, duckdb, given, home);
      const loadsTable = catalogueName(`${ownSchemaOf(duckdb)}.${DLT_LOADS_TABLE}`);
      const dltLoads = created.restored.has(loadsTable) ? await loadsOf(connection, rowsSql(loadsTable)) : undefined;
      const { dlt } = given.state;
      if (dlt && dlt.loads === dltLoads) await restoreDltState(dlt, join(home, DLT_DIRECTORY));
      return { ...created, dltLoads };
    };
    return withDatabase(assignment.resources, directory, create, options);
  }).catch((error) => Promise.reject(writer.asTaskError(error, 'while its tables were fetched: ')));
}

/** Call it when the program has ended. The runner can't become root again, so it runs nothing else. */
async function dropPrivileges(services: RunnerServices): Promise<void> {
  if (!services.sandbox) return;
  // The sandbox user may be unable to read Feitian's code.
  await services.fileInput({ kind: 'parquet' });
  await removeAttemptFiles(services);
  services.history.isSpent = true;
  becomeUser(services.sandbox, services);
}

async function withLeftFiles<Result>(
  { assignment, services, writer }: Attempt,
  begun: Omit<LeftDatabase, 'workspace' | 'plain' | 'writer'>,
  read: (left: LeftDatabase) => Promise<Result>,
): Promise<Result> {
  const { resources, job, task, attempt } = assignment;
  const directory = await mkdtemp(join(services.scratchDirectory, 'duckdb-'));
  const database = await openAttemptDatabase(resources, directory, [begun.home], { settings: { preserve_insertion_order: 'false' } });
  const plain = await openAttemptDatabase(resources, directory);
  try {
    const { connection } = database;
    for (const [name, file] of filesOf(layoutOf(begun.given)))
      await connection.run(`attach ${quoted(join(begun.home, file))} as ${quotedName(name)} (type duckdb, read_only)`).catch((error) => {
        throw new FuxiError(
          'InvalidJob',
          `the program's database can't be opened; keep the file, and use DuckDB 1.5: ${duckDbMessage(error)}`,
        );
      });
    const to = attemptDirectory(job.runId, task, attempt);
    const options = { signal: new AbortController().signal, mayWriteVectors: true, allowsPortable: true };
    const workspace = { connection, directory, pangu: await services.pangu(), to, ...options };
    return await read({ ...begun, workspace, plain: plain.connection, writer });
  } finally {
    database.close();
    plain.close();
    await rm(directory, { recursive: true, force: true });
  }
}
