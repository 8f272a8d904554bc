/** The calls of one attempt: prepares the function's inputs, lets its process call it, and delivers the result. */

import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { parseType } from '../../base/column-type.ts';
import { asWarnings } from '../../base/notes.ts';
import type { InputCounts, OpenInput } from '../../datasets/files/open-input.ts';
import { type AttemptCursor, openCursor } from '../connections/attempt-cursor.ts';
import { type FunctionProgram, FuxiError, type OneOutput, outputsOf } from '../contract.ts';
import { COLUMNS_KEY } from '../core/columns/merge-columns.ts';
import { TEXT_PATTERNS } from '../core/columns/text-patterns.ts';
import { encodeValue } from '../core/columns/value-types.ts';
import type { KeyBatches } from '../core/node/key-batches.ts';
import { fetchAllRows, readFileRows, seenTaskPath } from '../files/local-files.ts';
import { runUnits } from '../files/run-units.ts';
import { TreeOutput } from '../files/tree-output.ts';
import { bytesOfFiles, type FileRows } from '../files-contract.ts';
import type { AttemptLog } from '../runner/attempt-log.ts';
import { namedTablesOf } from '../runner/input/side-inputs.ts';
import type { AttemptAssignment } from '../runner/messages.ts';
import type { AttemptOutput } from '../runner/output/output.ts';
import { awaitTurn, hasRate, type ProgramOutcome, type RunnerServices } from '../runner/runner-services.ts';
import { deliverSegments } from './deliver-segments.ts';
import { FunctionCaller } from './function-caller.ts';
import { type FunctionInput, prepareInput } from './function-input.ts';
import type { BatchLimits, CallRequest, InputColumn } from './function-messages.ts';
import { sideSources } from './open-input-table.ts';
import { isFirstOfEmptyInput, type PlannedInput } from './planned-input.ts';
import type { RunningFunction } from './prepare-function.ts';
import { recoverCalls } from './recover-calls.ts';
import { seenByProgram } from './start-function.ts';

/** The share of the container's memory for one batch of input. The function's copies of it and its result need several times as much. */
const BATCH_SHARE = 1 / 16;
/** A key's size is that of its rows as text, and they take several times as much in memory. */
const KEY_TEXT_SHARE = BATCH_SHARE / 4;
/** How long the work that a function has left running may take, unless the task has a timeout. */
const WAIT_MS_DEFAULT = 60_000;
/** An instance of a table has at most this many units, since each costs a message and an entry in its journal. */
const UNITS_MAX = 2_048;

const FILE_COLUMNS: InputColumn[] = Object.entries({ name: 'VARCHAR', size: 'BIGINT', path: 'VARCHAR' }).map(([name, type]) => ({
  name,
  type: parseType(type),
}));

interface CallContext {
  program: FunctionProgram;
  assignment: AttemptAssignment;
  services: RunnerServices;
  running: Pick<RunningFunction, 'location'>;
  variables: Record<string, string>;
  planned: PlannedInput | undefined;
  open: OpenInput;
  counts: InputCounts;
}

interface FunctionAttempt extends CallContext {
  log: AttemptLog;
  running: RunningFunction;
  output: AttemptOutput;
}

interface PreparedCall {
  request: CallRequest;
  inputs: Record<string, FunctionInput>;
  fileRows: FileRows | undefined;
  /** The bounds of the instance's units, if it has any. */
  bounds: number[] | undefined;
  cursor: AttemptCursor | undefined;
}

export async function callFunction(attempt: FunctionAttempt): Promise<ProgramOutcome> {
  const { assignment, services, log, running, output, counts } = attempt;
  const [startMs, outputs] = [performance.now(), outputsOf<OneOutput>(assignment.output)];
  const directory = mkdtempSync(join(services.tmpDirectory, '.feitian-'));
  const { request, inputs, fileRows, bounds, cursor } = await prepareCall(attempt, directory);
  const caller = new FunctionCaller({
    process: running.process,
    request,
    inputs,
    log,
    directory,
    isLast: assignment.isLast ?? false,
    awaitTurn: () => awaitTurn(assignment, services),
  });
  let nextCursor: string | undefined;
  let outcome: ProgramOutcome;
  try {
    if (attempt.program.recovers) return await recoverCalls({ ...attempt, request, caller, directory });
    if (bounds) {
      const input = { fileRows, bounds, bytes: fileRows ? bytesOfFiles(fileRows.files) : inputs.input!.bytes };
      const setupMs = performance.now() - startMs;
      await caller.begin();
      outcome = await runUnits({ assignment, services, log, counts, caller, directory, input: { ...input, setupMs } });
    } else {
      const tree = assignment.hasTree && new TreeOutput(assignment, services);
      const out = tree?.open();
      if (fileRows) request.input!.files = await fetchAllRows(fileRows, services, counts);
      const { droppedRows, cursor: returned } = await caller.callOnce(out?.seen);
      if (cursor && returned === undefined) throw new FuxiError('InvalidJob', 'the function has exited without returning its cursor');
      nextCursor = returned;
      outcome = { ...(tree && { tree: await tree.upload(out!) }), ...(outputs.length === 0 && { recordsOut: droppedRows }) };
    }
  } catch (error) {
    await caller.endAfterFailure();
    throw error;
  }
  await inputs.input?.pieces.return?.();
  const segments = outcome.isSlice ? [] : caller.segments;
  if (segments.length > 0) await deliverSegments(segments, { outputs, output, resources: assignment.resources, directory });
  // No `finally` is needed: after a failure, the whole container is removed.
  rmSync(directory, { recursive: true });
  if (outputs.length > 0 && segments.length === 0) outcome.hasNoFiles = true;
  await cursor?.save(nextCursor, outcome);
  if (cursor) outcome.report = { isIncremental: request.cursor !== 'null', cursorMovedBy: cursor.movedBy };
  if (caller.warnings.length > 0) outcome.report = { ...outcome.report, ...asWarnings(caller.warnings) };
  return outcome;
}

/** Decides all that the function gets. `job debug` uses it too. */
export async function prepareCall(context: CallContext, directory: string): Promise<PreparedCall> {
  const { program, assignment, services } = context;
  const [inputs, fileRows] = [await prepareInputs(context, directory), await readFileRows(assignment, services)];
  const request = requestOf(context, inputs, directory);
  const cursor = program.hasCursor && (await openCursor(assignment, await services.pangu()));
  if (cursor) request.cursor = cursor.value ?? 'null';
  const hasUnits = assignment.isDivided && (fileRows || inputs.input!.rows > 0);
  const bounds = hasUnits ? (fileRows?.bounds ?? unitBounds(inputs.input!, program.batchRows!)) : undefined;
  return { request, inputs, fileRows, bounds, cursor };
}

async function prepareInputs(
  { program, assignment, services, planned, open, counts }: CallContext,
  directory: string,
): Promise<Record<string, FunctionInput>> {
  const inputs: Record<string, FunctionInput> = {};
  const uncounted = () => ({ program, resources: assignment.resources, counts: { bytesIn: 0, recordsIn: 0 } });
  const byKey = program.key && { rows: program.batchRows!, bytes: assignment.resources.memoryMiB * 2 ** 20 * KEY_TEXT_SHARE };
  if (planned && open.kind !== 'none')
    inputs.input = await prepareInput({ ...uncounted(), ...(!assignment.isDivided && { counts }), open, planned, directory, byKey });
  for (const { name, ...source } of await sideSources(namedTablesOf(assignment), services)) {
    mkdirSync(join(directory, `table-${name}`));
    inputs[name] = await prepareInput({ ...uncounted(), ...source, directory: join(directory, `table-${name}`) });
  }
  return inputs;
}

function requestOf(
  { program, assignment, services, running, variables, planned }: CallContext,
  { input, ...tables }: Record<string, FunctionInput>,
  directory: string,
): CallRequest {
  const { fileInputs } = assignment;
  return {
    ...running.location,
    ...valuesOfCall(assignment),
    variables,
    directory: seenByProgram(directory, services),
    ...(input && { input: { columns: input.columns, batch: batchLimits(program, assignment, planned!, input) } }),
    ...(fileInputs?.rows && { input: { columns: FILE_COLUMNS } }),
    tables: Object.fromEntries(Object.entries(tables).map(([name, { columns }]) => [name, columns])),
    directories: Object.fromEntries(
      Object.keys(fileInputs?.named ?? {}).map((name) => [name, seenTaskPath(assignment, services, 'inputs', name)]),
    ),
    hasTree: assignment.hasTree === true,
    hasOutput: assignment.output.kind !== 'none',
    key: program.key,
    hasRate: hasRate(assignment),
    waitMsMax: assignment.timeoutMs ?? WAIT_MS_DEFAULT,
    metadataKey: COLUMNS_KEY,
    textPatterns: TEXT_PATTERNS,
  };
}

function unitsOfKeys(keys: KeyBatches): number[] {
  const bounds = keys.boundsOf(0, keys.count);
  const batchesInUnit = Math.ceil(bounds.length / UNITS_MAX);
  return bounds.filter((key, i) => i % batchesInUnit === 0 || key === keys.count);
}

function unitBounds({ rows, keys }: FunctionInput, batchRows: number): number[] {
  if (keys) return unitsOfKeys(keys.batches);
  const unitRows = batchRows * Math.ceil(rows / batchRows / UNITS_MAX);
  return Array.from({ length: Math.ceil(rows / unitRows) + 1 }, (_, unit) => Math.min(rows, unit * unitRows));
}

function valuesOfCall({ values = {}, valueTypes }: AttemptAssignment): Pick<CallRequest, 'values' | 'valueColumns'> {
  if (!valueTypes) return { values };
  const valueColumns = Object.entries(valueTypes).map(([name, type]) => ({ name, type: parseType(type) }));
  return { valueColumns, values: Object.fromEntries(valueColumns.map(({ name, type }) => [name, encodeValue(values[name]!, type)])) };
}

function batchLimits(
  { batchRows, key }: FunctionProgram,
  { resources, output }: AttemptAssignment,
  planned: PlannedInput,
  { columns }: FunctionInput,
): BatchLimits | undefined {
  if (batchRows === undefined) return undefined;
  // Ranges of bytes don't show whether other instances have rows.
  const mayBeOnlyCall = planned.countsRows ? isFirstOfEmptyInput(planned) : planned.part === 0;
  const callsIfEmpty = mayBeOnlyCall && columns.length > 0 && output.kind !== 'none';
  // The runner chooses the batches of keys itself.
  if (key) return { rows: Number.MAX_SAFE_INTEGER, bytes: Number.MAX_SAFE_INTEGER, callsIfEmpty };
  return { rows: batchRows, bytes: Math.floor(resources.memoryMiB * 2 ** 20 * BATCH_SHARE), callsIfEmpty };
}
