/** Makes rows of the call cache from the journal of a failed run (core/reuse/call-cache.ts). The function's process reads it, and calls nothing. */

import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { parseType } from '../../base/column-type.ts';
import { hasCode } from '../../base/errors.ts';
import { mapInParallel } from '../../base/in-parallel.ts';
import { asWarnings } from '../../base/notes.ts';
import { quoted } from '../../base/sql-quote.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import type { GivenJournals } from '../cache-contract.ts';
import { type FunctionProgram, FuxiError, type OneOutput, outputsOf } from '../contract.ts';
import { SEGMENT_COLUMNS, segmentSql } from '../core/plan/cache-stages.ts';
import { hasKeyColumns } from '../core/plan/key-stages.ts';
import { JournalCopies } from '../files/journal-copies.ts';
import { listJournal, readJournalIndex } from '../files/journal-file.ts';
import type { SavedCall } from '../files-contract.ts';
import type { AttemptAssignment } from '../runner/messages.ts';
import type { AttemptOutput } from '../runner/output/output.ts';
import type { ProgramOutcome, RunnerServices } from '../runner/runner-services.ts';
import { deliverResult } from '../sql/deliver-result.ts';
import { withDatabase } from './attempt-database.ts';
import { mergeSegments, rowBytesOf } from './deliver-segments.ts';
import type { FunctionCaller } from './function-caller.ts';
import type { CallRequest } from './function-messages.ts';

const READS_AT_ONCE = 16;

interface Recovery {
  program: FunctionProgram;
  assignment: AttemptAssignment;
  services: RunnerServices;
  output: AttemptOutput;
  request: CallRequest;
  caller: FunctionCaller;
  directory: string;
}

type Journal = GivenJournals['instances'][number];

export async function recoverCalls(recovery: Recovery): Promise<ProgramOutcome> {
  const { program, assignment, services, caller, directory } = recovery;
  const pangu = await services.pangu();
  const { tag, instances }: GivenJournals = JSON.parse(String(await pangu.readFile(program.recovers!)));
  const journal = instances[assignment.instance]!;
  let outcome: ProgramOutcome = {};
  try {
    const calls = await readCalls(pangu, journal.directory);
    await replay(recovery, journal, calls);
    await deliver(recovery, journal, { ...tag, result: `${tag.result}.${assignment.instance}` }, calls);
  } catch (error) {
    // Otherwise each later run would fail here.
    if (!(error instanceof FuxiError && isUnreadable(error)) && !hasCode(error, 'ENOENT', 'EIO')) throw error;
    await caller.endAfterFailure();
    const reason = (error as FuxiError).reason.split('\n', 1)[0];
    outcome = {
      hasNoFiles: true,
      report: asWarnings([`some calls of a failed run are made again, because their results can't be read: ${reason}`]),
    };
  }
  await rm(directory, { recursive: true });
  return outcome;
}

const isUnreadable = ({ code, details, cause }: FuxiError): boolean =>
  code === 'InvalidJob' || (code === 'ProgramFailed' && !details.isOutOfMemory) || hasCode(cause, 'ENOENT', 'EIO');

/** Each key once, although a backup attempt may have saved it too. */
async function readCalls(pangu: PanguClient, directory: string): Promise<SavedCall[]> {
  const indexes = await mapInParallel(await listJournal(pangu, directory), READS_AT_ONCE, (path) => readJournalIndex(pangu, path));
  const largestFirst = indexes.flatMap(({ calls }) => calls).sort((a, b) => b.to - b.from - (a.to - a.from));
  const seen = new Set<string>();
  return largestFirst.filter(({ keys = [] }) => {
    if (keys.length === 0 || keys.some(([name]) => seen.has(name))) return false;
    for (const [name] of keys) seen.add(name);
    return true;
  });
}

async function replay(
  { services, request, caller, directory }: Recovery,
  { columns }: Journal,
  calls: readonly SavedCall[],
): Promise<void> {
  // A column of the result gets the type of the input's column with its name.
  request.input = { columns: columns.map(({ name, type }) => ({ name, type: parseType(type) })) };
  await caller.begin();
  const copies = new JournalCopies(services, directory);
  const records = await mapInParallel(calls, 1, async (call) => (await copies.fetch(call)).record);
  await caller.replay(records);
  await caller.finish(false);
}

async function deliver(recovery: Recovery, { key }: Journal, tag: GivenJournals['tag'], calls: readonly SavedCall[]): Promise<void> {
  const { assignment, output, caller, directory } = recovery;
  const path = join(directory, 'keys');
  const lines = calls.flatMap(({ keys }) => keys!.map(([name, content]) => `${JSON.stringify({ key: name, content })}\n`));
  await writeFile(path, lines, { flag: 'wx' });
  const keys = `(select *, false as is_rejected from read_ndjson(${quoted(path)}, columns = {key: 'VARCHAR', content: 'UUID'}))`;
  await withDatabase(assignment.resources, directory, async (connection) => {
    const merged = caller.segments.length > 0 ? await mergeSegments(connection, caller.segments, directory) : { query: '', columns: [] };
    const sql = segmentSql(tag, key, keys, { rows: `(${merged.query})`, columns: merged.columns });
    const own = SEGMENT_COLUMNS.map(({ name, type }) => ({ name, type: parseType(type) }));
    const shape = {
      columns: [...own, ...(hasKeyColumns(key, merged.columns) ? merged.columns : [])],
      rowBytes: rowBytesOf(caller.segments),
    };
    await deliverResult(connection, sql, outputsOf<OneOutput>(assignment.output), join(directory, 'result'), output, shape);
  });
}
