/** Runs the operators `probe`, `extract`, `mirror` and `export`. They connect as the sandbox user, so the firewall treats them like the job's own programs. */

import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { ConnectionError, kindOfUrl } from '../../connections/contract.ts';
import type { DatabaseSession, Workspace } from '../../connections/database-contract.ts';
import { loadDriver } from '../../connections/databases.ts';
import type { Database } from '../../datasets/duckdb/database.ts';
import type { InputCounts, OpenInput } from '../../datasets/files/open-input.ts';
import { createMask } from '../../secrets/client.ts';
import { type ConnectionProgram, exportTargetOf, URL_SECRET } from '../connections-contract.ts';
import { FuxiError } from '../contract.ts';
import { readsDatabase } from '../core/kinds/program-facts.ts';
import { workBytesOf } from '../core/plan/mirror-reads.ts';
import { openAttemptDatabase } from '../functions/attempt-database.ts';
import { becomeUser } from '../runner/isolation/sandbox.ts';
import type { AttemptAssignment } from '../runner/messages.ts';
import type { AttemptOutput } from '../runner/output/output.ts';
import type { PreparedProgram, ProgramOutcome, RunnerServices } from '../runner/runner-services.ts';
import { partsToExport } from './export-rows.ts';
import { exportTables } from './export-tables.ts';
import { EXTRACT_DATABASE, extract } from './extract.ts';
import { probeCatalogue } from './source-catalogue.ts';
import '../functions/read-schema.ts';
import type { TableEngine } from '../engine-contract.ts';
import type { MirrorProgram } from '../mirror-contract.ts';

export interface ConnectionAttempt {
  assignment: AttemptAssignment;
  services: RunnerServices;
  workspace: Workspace;
  /** Opens another connection to the workspace's DuckDB. */
  connect: Database['connect'];
  input: OpenInput;
  output: AttemptOutput;
  counts: InputCounts;
}

type Work = (attempt: ConnectionAttempt) => Promise<ProgramOutcome>;

export async function prepareConnection(
  program: ConnectionProgram,
  assignment: AttemptAssignment,
  services: RunnerServices,
): Promise<PreparedProgram> {
  const url = assignment.env![URL_SECRET]!;
  const options = { ca: assignment.caFile && (await readFile(assignment.caFile, 'utf8')) };
  const kind = kindOfUrl(url)!;
  const onLocking = (subject: string | undefined): void =>
    services.control?.reportWait(subject === undefined ? undefined : { kind: 'lock', subject });
  const work =
    kind === 's3'
      ? await bucketWork(program, url, options)
      : await databaseWork(program, services.engine, (await loadDriver(kind)).bind(null, url, { ...options, onLocking }));
  if (services.sandbox) {
    // The sandbox user may be unable to read Feitian's code.
    await Promise.all([services.fileInput({ kind: 'parquet' }), import('@duckdb/node-api')]);
    services.history.isSpent = true;
    becomeUser(services.sandbox, services);
  }
  return {
    async run(input, output, counts) {
      const directory = await mkdtemp(join(services.scratchDirectory, 'connection-'));
      const database = await openAttemptDatabase(assignment.resources, directory, [], readsDatabase(program) ? EXTRACT_DATABASE : {});
      const { connection, connect } = database;
      try {
        return await work({ assignment, services, workspace: { connection, directory }, connect, input, output, counts });
      } catch (error) {
        if (!(error instanceof ConnectionError)) throw error;
        const reason = createMask([url]).text(error.reason);
        // A failed job would notify the team of each mistake in `connection set`, and of each plan while a source is down.
        if (program.kind === 'probe' && !program.source) return { report: { notes: [reason] } };
        // The job goes on with another attempt, so until it ends, the log is where people find the cause.
        if (error.code === 'Unavailable') console.error(reason);
        throw new FuxiError(
          error.code === 'Refused' ? 'ConnectionRefused' : 'ConnectionFailed',
          `connection ${program.connection}: ${error.reason}`,
        );
      } finally {
        database.close();
        await rm(directory, { recursive: true });
      }
    },
  };
}

const kindChanged = (): ConnectionError => new ConnectionError('Refused', 'it has changed its kind since the job began');

async function loadMirror(
  program: MirrorProgram,
  engine: TableEngine,
): Promise<(session: DatabaseSession, attempt: ConnectionAttempt) => Promise<ProgramOutcome>> {
  const { mirror } = await import('./mirror.ts');
  const writer = await engine.loadCopyWriter();
  return (session, attempt) => mirror(session, program, attempt, writer);
}

async function databaseWork(program: ConnectionProgram, engine: TableEngine, connect: () => Promise<DatabaseSession>): Promise<Work> {
  const mirror = program.kind === 'mirror' ? await loadMirror(program, engine) : undefined;
  return async (attempt) => {
    const connecting = connect();
    // The container's slot is free only when the server has let go too.
    const close = (attempt.services.onStop = () =>
      connecting.then(
        (session) => session.close(),
        () => {},
      ));
    try {
      const session = await connecting;
      if (program.kind === 'probe' && program.measures)
        return { report: { bytes: workBytesOf((await session.mirror.begin(program.measures)).tables) } };
      if (program.kind === 'extract') return await extract(session, program, attempt);
      if (program.kind === 'mirror') return await mirror!(session, attempt);
      if (program.kind === 'probe' && program.mirror) return { report: await probeCatalogue(session.mirror, program.mirror) };
      if (program.kind === 'probe')
        return {
          report: program.source
            ? { bytes: await session.divisibleBytes(program.source) }
            : { bytes: 0, warnings: await session.warnings() },
        };
      if (exportTargetOf(program).kind !== 'database') throw kindChanged();
      return await exportTables(session, program, attempt);
    } finally {
      await close();
      attempt.services.onStop = undefined;
    }
  };
}

async function bucketWork(program: ConnectionProgram, url: string, options: { ca?: string | undefined }): Promise<Work> {
  const { checkBucket, checkObjects, writeObjects } = await import('../../connections/buckets.ts');
  return async (attempt) => {
    if (program.kind === 'probe') return checkBucket(url, options).then(() => ({}));
    if (program.kind !== 'export') throw kindChanged();
    const { kind, to } = exportTargetOf(program);
    if (kind !== 'bucket') throw kindChanged();
    const { prefix, format } = to;
    if (program.isDryRun) return checkObjects(url, options, prefix).then(() => ({}));
    const target = { prefix, ending: `.${format}`, publication: program.run!.publication };
    return { report: await writeObjects(url, options, target, partsToExport(attempt, format)), recordsOut: attempt.counts.recordsIn };
  };
}
