/**
 * Runs one attempt of a task whose program is a Python or TypeScript function. The first attempt in a container starts the function's process, and
 * later ones reuse it, so that a class loads its model once. Python's fork server stays for the next function.
 *
 * An attempt must not count as done while its work depends on the end of the process, as buffers and exit handlers do. So the process ends within the
 * attempt if it reports such work, or if the task has no more instances to start. Otherwise it ends when the runner is idle or gets another task.
 */
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { messageOf } from '../../base/errors.ts';
import { insidePath } from '../../base/inside-path.ts';
import { type FunctionProgram, FuxiError, type OneOutput, outputsOf } from '../contract.ts';
import { parseType, TEXT_PATTERNS } from '../core/columns/column-type.ts';
import { COLUMNS_KEY } from '../core/columns/merge-columns.ts';
import { encodeValue } from '../core/columns/value-types.ts';
import type { AttemptLog } from '../runner/attempt-log.ts';
import { programEnvironment } from '../runner/environment.ts';
import { NeedsNewRunner } from '../runner/history.ts';
import type { AttemptAssignment } from '../runner/messages.ts';
import { findModule } from '../runner/program-files.ts';
import type { PreparedProgram, RunnerServices } from '../runner/runner-services.ts';
import { becomeUser } from '../runner/sandbox.ts';
import { storeSideInputs } from '../runner/side-inputs.ts';
import { deliverSegments } from './deliver-segments.ts';
import { type FunctionInput, prepareInput } from './function-input.ts';
import type { BatchLimits, CallRequest, CallResult, ForkRequest } from './function-messages.ts';
import { FunctionProcess } from './function-process.ts';
import { isFirstOfEmptyInput, type PlannedInput, planTableInput } from './planned-input.ts';
import { canEndFunction, seenByProgram, startFunction } from './start-function.ts';

/** The share of the container's memory for one batch of input. The function's copies of it and its result need several times as much. */
const BATCH_SHARE = 1 / 16;
/** The variables that a running process can take over for each attempt. */
const ATTEMPT_VARIABLE = /^(FEITIAN_(JOB|TASK|INSTANCE|ATTEMPT|EACH_.*)|TRACEPARENT)$/;
/** How long the work that a function has left running may take, unless the task has a timeout. */
const WAIT_MS_DEFAULT = 60_000;
/** The same after a failure, whose report should not wait for threads that nobody will stop. */
const FAILED_WAIT_MS = 2_000;
/** The same for a process that has reported no such work. Tubo waits a little longer for the end of a task. */
const IDLE_WAIT_MS = 10_000;

export interface RunningFunction {
  process: FunctionProcess;
  location: Pick<CallRequest, 'programDirectory' | 'file' | 'name'>;
  /** The variables that it started with, other than those of the attempt, as JSON. */
  environment: string;
  /** The log of the last attempt. */
  log: AttemptLog;
  /** Call when the task has ended. @returns whether the runner can serve another task */
  end(): Promise<boolean>;
}

/** The fork server of an earlier task. A task can use it only if it would have started one with the same `settings`. */
let idle: { process: FunctionProcess; settings: string } | undefined;

export async function prepareFunction(
  program: FunctionProgram,
  assignment: AttemptAssignment,
  services: RunnerServices,
  log: AttemptLog,
): Promise<PreparedProgram> {
  const { resources } = assignment;
  const entries = Object.entries({ ...programEnvironment(assignment, services), ...assignment.env });
  const variables = Object.fromEntries(entries.filter(([name]) => ATTEMPT_VARIABLE.test(name)));
  const environment = JSON.stringify(entries.filter(([name]) => !(name in variables)));
  // Libraries read variables such as CUDA_VISIBLE_DEVICES only once.
  const earlier = services.function;
  if (earlier && (earlier.environment !== environment || earlier.process.hasEnded)) {
    const canRestart = (await earlier.end()) && earlier.environment === environment && !services.history.isSpent;
    if (!canRestart) throw new NeedsNewRunner();
    services.function = undefined;
  }
  const planned = await planTableInput(assignment.input, assignment.instance, services);
  if (!earlier && assignment.sideInputs) await storeSideInputs(assignment.sideInputs, services);
  const running = (services.function ??= await start(program, assignment, services, log, environment));
  running.log = log;
  const outputs = outputsOf<OneOutput>(assignment.output);
  return {
    async run(open, output, counts) {
      const directory = mkdtempSync(join(services.tmpDirectory, '.feitian-'));
      const input =
        planned && open.kind !== 'none' ? await prepareInput({ program, open, planned, resources, counts, directory }) : undefined;
      const batch = input && batchLimits(program, assignment, planned!, input);
      const request: CallRequest = {
        ...running.location,
        ...valuesOfCall(assignment),
        variables,
        directory: seenByProgram(directory, services),
        ...(input ? { input: { columns: input.columns, ...(batch ? { batch } : {}) } } : {}),
        hasOutput: outputs.length > 0,
        waitMsMax: assignment.timeoutMs ?? WAIT_MS_DEFAULT,
        metadataKey: COLUMNS_KEY,
        textPatterns: TEXT_PATTERNS,
      };
      const { segments, droppedRows } = await callToEnd(running.process, request, input, assignment.isLast ?? false, log);
      if (segments.length > 0) await deliverSegments(segments, { outputs, output, resources, directory });
      // No `finally` is needed: after a failure, the whole container is removed.
      rmSync(directory, { recursive: true });
      return outputs.length === 0 ? { recordsOut: droppedRows } : segments.length === 0 ? { hasNoFiles: true } : undefined;
    },
  };
}

async function callToEnd(
  process: FunctionProcess,
  request: CallRequest,
  input: FunctionInput | undefined,
  isLast: boolean,
  log: AttemptLog,
): Promise<CallResult> {
  const result = await process.call(request, input?.pieces, log).catch(async (error) => {
    // The buffers of a script are written after an exception too. Report the first error.
    if (process.isIdle) await process.end({ ...request, waitMsMax: FAILED_WAIT_MS, unfinished: [] }, log).catch(() => {});
    throw error;
  });
  const { unfinished } = result;
  if (unfinished.length > 0 && !isLast)
    log.write(Buffer.from(`feitian: the next instance gets a new process, because this one has ${unfinished.join(', ')}\n`));
  if (unfinished.length > 0 || isLast) await process.end({ ...request, unfinished }, log);
  return result;
}

/** Ends a process whose attempts have their results already, so that only the last one's log can show a failure. */
async function endLate(process: FunctionProcess, file: string, log: AttemptLog): Promise<void> {
  await process.end({ file, waitMsMax: IDLE_WAIT_MS, unfinished: [] }, log).catch((error) => {
    log.write(Buffer.from(`feitian: the function's process did not end normally: ${messageOf(error).split('\n', 1)[0]}\n`));
  });
  log.close();
}

function valuesOfCall({ values = {}, valueTypes }: AttemptAssignment): Pick<CallRequest, 'values' | 'valueColumns'> {
  if (!valueTypes) return { values };
  const valueColumns = Object.entries(valueTypes).map(([name, type]) => ({ name, type: parseType(type) }));
  return { valueColumns, values: Object.fromEntries(valueColumns.map(({ name, type }) => [name, encodeValue(values[name]!, type)])) };
}

async function start(
  program: FunctionProgram,
  assignment: AttemptAssignment,
  services: RunnerServices,
  log: AttemptLog,
  environment: string,
): Promise<RunningFunction> {
  const location = await locate(program, services);
  const { language } = program;
  const { resources, image, network, output, env = {}, masked = [] } = assignment;
  const hasSecrets = Object.values(env).some((value) => masked.includes(value));
  const settings = JSON.stringify([language, environment, resources.cpu, image, network]);
  const process =
    (await forkIdle(settings, { ...location, hasOutput: output.kind !== 'none' }, services)) ??
    (await spawn(program, assignment, services, log));
  if (!canEndFunction(language, services)) services.history.isSpent = true;
  const end = async (): Promise<boolean> => {
    if (process.isIdle) await endLate(process, location.file, running.log);
    // Outside a sandbox, the next task may be of another job, so no process with secrets stays.
    const canFork = process.canFork && (services.sandbox !== undefined || !hasSecrets);
    if (canFork) idle = { process, settings };
    if (services.sandbox) return canFork;
    if (!canFork) await process.kill();
    process.killLeftovers(services.tmpDirectory);
    return true;
  };
  const running = { process, location, environment, log, end };
  return running;
}

/** Errors: NeedsNewRunner, since a runner without privileges can't set up another sandbox. */
async function forkIdle(settings: string, request: ForkRequest, { sandbox }: RunnerServices): Promise<FunctionProcess | undefined> {
  const server = idle;
  idle = undefined;
  if (!server) return undefined;
  if (server.settings === settings && (await server.process.fork(request))) return server.process;
  if (sandbox) throw new NeedsNewRunner();
  await server.process.kill();
  return undefined;
}

async function spawn(
  program: FunctionProgram,
  assignment: AttemptAssignment,
  services: RunnerServices,
  log: AttemptLog,
): Promise<FunctionProcess> {
  // In a sandbox, the runner drops its privileges, since it opens files that the function controls. It first loads what only root may read.
  if (services.sandbox) await Promise.all([services.pangu(), import('@duckdb/node-api').catch(() => {})]);
  const process = new FunctionProcess(startFunction(program, assignment, services), log);
  if (services.sandbox) becomeUser(services.sandbox, services);
  return process;
}

async function locate({ function: reference }: FunctionProgram, services: RunnerServices): Promise<RunningFunction['location']> {
  const [, path = '', name] = /^(.+)#([^#]+)$/s.exec(reference) ?? [];
  if (!name) throw new FuxiError('ProgramNotFound', `${reference} must name a file and a function, as in model.py#fit`);
  const inside = path.includes('://') ? undefined : insidePath(path);
  // Use a relative path, which is valid inside an image too.
  if (inside !== undefined && existsSync(join(services.workDirectory, inside))) return { programDirectory: '.', file: inside, name };
  const found = await findModule(path, services.directories, services.pangu);
  const programDirectory = inside === undefined ? dirname(found) : found.slice(0, -inside.length);
  return { programDirectory, file: relative(programDirectory, found), name };
}

function batchLimits(
  { batchRows }: FunctionProgram,
  { resources, output }: AttemptAssignment,
  planned: PlannedInput,
  { columns }: FunctionInput,
): BatchLimits | undefined {
  if (batchRows === undefined) return undefined;
  // Ranges of bytes don't show whether other instances have rows.
  const mayBeOnlyCall = planned.countsRows ? isFirstOfEmptyInput(planned) : planned.part === 0;
  const callsIfEmpty = mayBeOnlyCall && columns.length > 0 && output.kind !== 'none';
  return { rows: batchRows, bytes: Math.floor(resources.memoryMiB * 2 ** 20 * BATCH_SHARE), callsIfEmpty };
}
