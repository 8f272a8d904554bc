/** The activities before and after the attempts of a mirror. */

import { joinNotes } from '../../../services/base/notes.ts';
import type { AttemptReport } from '../../../services/fuxi/batch-contract.ts';
import { type CursorFile, cursorPath, READER_BYTES_MIN, type TaskCursor } from '../../../services/fuxi/connections-contract.ts';
import { taskDirectory } from '../../../services/fuxi/contract.ts';
import { decodeTask, type EncodedTask } from '../../../services/fuxi/core/document/encoding.ts';
import type { Job, Task } from '../../../services/fuxi/core/document/job.ts';
import {
  type GivenMirror,
  type MirrorProgram,
  type ReaderResult,
  readerResultPath,
  schemaOfTable,
} from '../../../services/fuxi/mirror-contract.ts';
import { stagingDirectory } from '../../../services/fuxi/tables-contract.ts';
import { jobTableName } from '../../../services/odps/core/table-name.ts';
import { withHeartbeats } from '../../heartbeats.ts';
import { asJobFailure, refuse } from '../failures.ts';
import { findCapacity, hasGroupLimits } from '../plan/find-capacity.ts';
import { statesOf } from '../plan/plan-mirror.ts';
import { readStored, writeUniqueFile } from '../plan/store-plan.ts';
import { limitedNotes } from '../publish/limited-notes.ts';
import type { FuxiServices } from '../services.ts';

const READERS_MAX = 8;

interface MirrorToBegin extends Pick<Job, 'user' | 'quotaGroup' | 'priority'>, Pick<GivenMirror, 'job' | 'isFresh'> {
  runId: string;
  task: EncodedTask;
  cursor: TaskCursor;
  /** What its first stage has measured, if it has one. */
  measuredBytes?: number | undefined;
}

interface MirrorToStage {
  runId: string;
  task: string;
  program: MirrorProgram;
  attempt: number;
  owner: string;
  /** The tables that other tasks of the job load. */
  loaded: string[];
}

export function createMirrorSteps(services: FuxiServices) {
  const { pangu, sqlTables, secrets, fuxiMaster, runLog } = services;

  async function begin({ runId, task: encoded, cursor, job, isFresh, measuredBytes, ...submitter }: MirrorToBegin) {
    const task = decodeTask(encoded);
    const program = task.program as MirrorProgram;
    const { connection, schema } = program;
    const { version } = await sqlTables.readCursor(cursor);
    const given: GivenMirror = { ...(await sqlTables.mirrors.readSchema(schema)), job, isFresh };
    const states = given.copies.map(({ state }) => state);
    await runLog?.addWrites(
      runId,
      states.filter((state) => state.job === job || state.source.connection === connection).map(({ name }) => name),
    );
    await pangu.writeFile(cursorPath(runId, task.name, 'given'), JSON.stringify({ version } satisfies CursorFile), { parents: true });

    const { kind } = (await secrets.connections(submitter.quotaGroup)).find(({ name }) => name === connection) ?? {};
    const bytes = measuredBytes ?? statesOf(program, states).reduce((sum, state) => sum + state.bytes, 0);
    // Sessions of MySQL can't share a snapshot.
    const instances = await countInstances(task, submitter, kind === 'postgres' ? Math.ceil(bytes / READER_BYTES_MIN) : 1);
    const path = await writeUniqueFile(pangu, `${taskDirectory(runId, task.name)}/given`, JSON.stringify(given));
    return { instances, run: { given: path, readers: Math.max(1, instances - 1) } };
  }

  /** The instances must start together, so there are no more than could start now. Only a second one, for the watch, is worth waiting for. */
  async function countInstances(task: Task, submitter: Pick<Job, 'user' | 'quotaGroup' | 'priority'>, readers: number): Promise<number> {
    const { name, resources, labels, atOnce = Number.POSITIVE_INFINITY } = task;
    const { cores, slots } = await findCapacity(services, resources);
    const want = Math.min(1 + Math.max(1, Math.min(readers, cores, READERS_MAX)), atOnce, ...Object.values(resources.slots ?? {}));
    const { now } = (await fuxiMaster.forecast({ ...submitter, tasks: [{ name, want, resources, labels }] })).tasks[0]!;
    if (now >= 2 || want === 1) return Math.max(1, now);
    const fitsAnywhere = Object.keys(labels ?? {}).every((label) => label.startsWith('feitian.')) && !(await hasGroupLimits(services));
    return fitsAnywhere && slots >= 2 ? 2 : 1;
  }

  async function stage({ runId, task, program, attempt, owner, loaded }: MirrorToStage): Promise<AttemptReport> {
    const directory = stagingDirectory(runId, task);
    const { schema } = program;
    const paths = Array.from({ length: program.run!.readers }, (_, reader) => readerResultPath(directory, reader, attempt));
    const results = await Promise.all(paths.map((path) => readStored<ReaderResult>(pangu, path)));
    const tables = results.flatMap((result) => result.tables).sort((a, b) => (a.summary.table < b.summary.table ? -1 : 1));
    const changes = tables.map(({ change }) => change);
    const names = changes.map(({ state }) => state.name);
    // The job's rights were checked for this schema, and a container has written the results.
    if (
      names.some((name) => schemaOfTable(name) !== schema) ||
      changes.some(({ add }) => add.some(({ path }) => !path.startsWith(`${directory}/`)))
    )
      throw refuse('PermissionDenied', `task ${task} has written outside its schema`);
    const clash = loaded.find((table) => names.includes(jobTableName(table)));
    if (clash)
      throw refuse('InvalidJob', `${clash} is a copy of the mirror ${task}, and also the output of another task; rename that output`);
    await runLog?.addWrites(runId, names);
    const changed = await sqlTables.mirrors.stage({ owner, changes }, directory);
    if (changed) throw refuse('Conflict', `${changed} changed after the job read it`, { details: [{ mayRestart: true }] });
    return { ...limitedNotes(joinNotes(...results)), mirrored: tables.map(({ summary }) => summary) };
  }

  const failing = (doing: string) => (error: unknown) => Promise.reject(asJobFailure(error, doing));
  return {
    /** Lists the copies for the attempts, and chooses their number. Idempotent. Failures: StorageFailed. */
    beginMirror: (request: MirrorToBegin) => withHeartbeats(() => begin(request)).catch(failing('listing the copies')),
    /** Turns the readers' results into the manifest that later tasks and the publication use. Idempotent. Failures: Conflict, InvalidJob, StorageFailed. */
    stageMirror: (request: MirrorToStage) => withHeartbeats(() => stage(request)).catch(failing('listing the changes')),
  };
}
