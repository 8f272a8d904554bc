/**
 * One instance of a mirror. They start and fail together, and meet through files. Instance 0 begins the snapshot and divides the tables among the
 * readers. A last instance reads nothing: it fails, and so ends all sessions, when a reader holds up a migration.
 */

import { setTimeout as delay } from 'node:timers/promises';
import { vectorAt } from '../../base/deletion-vectors.ts';
import { asWarnings, joinNotes } from '../../base/notes.ts';
import { ConnectionError } from '../../connections/contract.ts';
import type { DatabaseSession } from '../../connections/database-contract.ts';
import { awaitJson } from '../await-json.ts';
import { type MirrorPlan, planMirror } from '../core/plan/mirror-reads.ts';
import type { CopyWriter } from '../engine-contract.ts';
import { type GangEvents, openGangEvents } from '../gang-events.ts';
import {
  type GivenMirror,
  type MirrorProgram,
  type MirrorSession,
  type MirrorSnapshot,
  type ReaderResult,
  readerResultPath,
  type SourceColumn,
  sourceNameOf,
} from '../mirror-contract.ts';
import { createTableReports } from '../runner/report-tables.ts';
import type { ProgramOutcome } from '../runner/runner-services.ts';
import { stagingDirectory } from '../tables-contract.ts';
import { lockWaitNotes, recordLockWait } from './lock-waits.ts';
import { type MirrorRun, mirrorPart, mirrorTable } from './mirror-table.ts';
import type { ConnectionAttempt } from './prepare-connection.ts';

const WATCH_MS = 500;
const PROBLEMS_SHOWN_MAX = 50;

interface Meeting extends MirrorPlan {
  snapshot: MirrorSnapshot;
  /** For the tables that are read in parts, by their indexes. */
  columns: Record<number, SourceColumn[]>;
}

export async function mirror(
  database: DatabaseSession,
  program: MirrorProgram,
  attempt: ConnectionAttempt,
  writer: CopyWriter,
): Promise<ProgramOutcome> {
  const events = openGangEvents(attempt.assignment.variables);
  try {
    return await runInstance(database, program, attempt, writer, events);
  } catch (error) {
    // The attempt's own failure matters more than its note.
    await recordLockWait(attempt, error).catch(() => {});
    throw error;
  } finally {
    events.close();
  }
}

async function runInstance(
  database: DatabaseSession,
  program: MirrorProgram,
  attempt: ConnectionAttempt,
  writer: CopyWriter,
  events: GangEvents,
): Promise<ProgramOutcome> {
  const [session, { assignment, services }, { readers }] = [database.mirror, attempt, program.run!];
  const { job, task, instance } = assignment;
  const pangu = await services.pangu();
  const directory = stagingDirectory(job.runId, task);
  const round = `${directory}/${assignment.attempt}`;
  const receive = <Value>(name: string): Promise<Value> => awaitJson<Value>(pangu, `${round}/${name}`, { events });
  const ofReaders = <Value>(name: string): Promise<Value>[] => Array.from({ length: readers }, (_, reader) => receive(`${name}.${reader}`));
  const post = (name: string, value: unknown): Promise<unknown> =>
    pangu.writeFile(`${round}/${name}`, JSON.stringify(value), { parents: true }).then(events.notify);
  if (instance === readers) return watch(session, await receive<Meeting>('meeting'), ofReaders);

  const given: GivenMirror = JSON.parse(String(await pangu.readFile(program.run!.given)));
  const meeting = instance === 0 ? await begin(session, program, given, job.quotaGroup!) : await receive<Meeting>('meeting');
  if (instance > 0) await session.join(meeting.snapshot);
  await Promise.all([post(`session.${instance}`, await session.id()), instance === 0 && post('meeting', meeting)]);
  const { snapshot, reads } = meeting;
  const uploads = writer.createUploadSet(pangu, attempt.workspace.directory, round);
  const run: MirrorRun = { ...attempt, session, snapshot, program, given, pangu, writer, uploads, events, round, notes: [] };
  const reports = createTableReports(services);
  if (instance === 0) reports.add(...reads.map(({ name, index }) => ({ table: name, source: sourceNameOf(snapshot.tables[index]!) })));

  const tables: ReaderResult['tables'] = [];
  const finish = (done: ReaderResult['tables'][number]): void => {
    tables.push(done);
    reports.add(done.summary);
  };
  const comparisons: (() => ReturnType<typeof mirrorTable>)[] = [];
  try {
    for (const read of reads.filter((each) => each.readers.includes(instance))) {
      if (read.readers.length === 1) finish(await mirrorTable(run, read));
      else comparisons.push(...(await mirrorPart(run, read, meeting.columns[read.index]!)));
    }
    // The snapshot can be joined only while its first session is open.
    if (instance === 0) await Promise.all(ofReaders('session'));
    await database.close();
    await post(`closed.${instance}`, true);
    await uploads.flush();
    for (const compare of comparisons) finish(await compare());
  } finally {
    reports.stop();
  }
  const ofSnapshot = instance === 0 ? joinNotes(snapshot.notes, asWarnings([...snapshot.warnings, ...meeting.warnings])) : undefined;
  const ofLocks = instance === 0 ? await lockWaitNotes(pangu, directory) : [];
  const result: ReaderResult = { tables, ...joinNotes(ofSnapshot, ofLocks, ...run.notes) };
  await pangu.writeFile(readerResultPath(directory, instance, assignment.attempt), JSON.stringify(result));
  // The first instance relays the events, of which the watching one needs the last.
  if (instance === 0) await Promise.all(ofReaders('closed'));
  const written = tables.flatMap(({ change }) => change.add).filter(({ path }) => !vectorAt(path));
  return {
    recordsOut: tables.reduce((sum, { change }) => sum + change.addedRows, 0),
    bytesOut: written.reduce((sum, { size }) => sum + size, 0),
  };
}

async function begin(session: MirrorSession, program: MirrorProgram, given: GivenMirror, group: string): Promise<Meeting> {
  const snapshot = await session.begin(program);
  const plan = planMirror(snapshot, given, program, group);
  const { problems } = plan;
  const more = problems.length > PROBLEMS_SHOWN_MAX ? [`and ${problems.length - PROBLEMS_SHOWN_MAX} more`] : [];
  if (problems.length > 0) {
    const heading = problems.length > 1 ? [`${problems.length} problems, so nothing is read:`] : [];
    throw new ConnectionError('Refused', [...heading, ...problems.slice(0, PROBLEMS_SHOWN_MAX), ...more].join('\n'));
  }
  const columns: Meeting['columns'] = {};
  // All parts of a table must give its decimals the same types.
  for (const { index } of plan.reads.filter(({ readers }) => readers.length > 1))
    columns[index] = (await session.withTable(snapshot, snapshot.tables[index]!, (reader) => reader.survey())).columns;
  return { ...plan, snapshot, columns };
}

async function watch(
  session: MirrorSession,
  { snapshot }: Meeting,
  ofReaders: <Value>(name: string) => Promise<Value>[],
): Promise<ProgramOutcome> {
  const [open, closings] = [new Set<string>(), ofReaders('closed')];
  const lives = ofReaders<string>('session').map(async (joined, reader) => {
    open.add(await joined);
    await closings[reader];
    open.delete(await joined);
  });
  const ended = Promise.all(lives).then(() => true);
  while (!(await Promise.race([ended, delay(WATCH_MS, false)]))) {
    const awaited = open.size > 0 && (await session.findBlocked(snapshot, [...open]));
    if (awaited) throw new ConnectionError('Unavailable', `the read has given way to a migration that was waiting for ${awaited}`);
  }
  return {};
}
