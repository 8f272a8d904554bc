/**
 * Runs one attempt of a task whose program is a Python or TypeScript function. The first attempt in a container starts the function's process, and
 * later ones reuse it, so that a class loads its model once. Python's fork server stays for the next function.
 *
 * An attempt must not count as done while its work depends on the end of the process, as buffers and exit handlers do. So the process ends within the
 * attempt if it reports such work, or if the task has no more instances to start. Otherwise it ends when the runner is idle or gets another task.
 */

import { existsSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { messageOf } from '../../base/errors.ts';
import { insidePath } from '../../base/inside-path.ts';
import { type FunctionProgram, FuxiError } from '../contract.ts';
import type { AttemptLog } from '../runner/attempt-log.ts';
import { storeSideInputs } from '../runner/input/side-inputs.ts';
import { programEnvironment } from '../runner/isolation/environment.ts';
import { becomeUser } from '../runner/isolation/sandbox.ts';
import type { AttemptAssignment } from '../runner/messages.ts';
import { NeedsNewRunner } from '../runner/module/history.ts';
import { findModule } from '../runner/program-files.ts';
import type { PreparedProgram, RunnerServices } from '../runner/runner-services.ts';
import { callFunction } from './call-function.ts';
import type { CallRequest, ForkRequest } from './function-messages.ts';
import { FunctionProcess } from './function-process.ts';
import { planTableInput } from './planned-input.ts';
import { canEndFunction, startFunction } from './start-function.ts';

/** The variables that a running process can take over for each attempt. */
const ATTEMPT_VARIABLE = /^(FEITIAN_(JOB|TASK|INSTANCE|ATTEMPT|EACH_.*)|TRACEPARENT)$/;
/** How long a process that has reported no unfinished work may take to end. Tubo waits a little longer for the end of a task. */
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
  return {
    run: (open, output, counts) => callFunction({ program, assignment, services, log, running, variables, planned, open, output, counts }),
  };
}

/** Ends a process whose attempts have their results already, so that only the last one's log can show a failure. */
async function endLate(process: FunctionProcess, file: string, log: AttemptLog): Promise<void> {
  await process.end({ file, waitMsMax: IDLE_WAIT_MS, unfinished: [] }, log).catch((error) => {
    log.write(Buffer.from(`feitian: the function's process did not end normally: ${messageOf(error).split('\n', 1)[0]}\n`));
  });
  log.close();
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

export function splitReference(reference: string): { path: string; name: string } {
  const [, path = '', name] = /^(.+)#([^#]+)$/s.exec(reference) ?? [];
  if (!name) throw new FuxiError('ProgramNotFound', `${reference} must name a file and a function, as in model.py#fit`);
  return { path, name };
}

async function locate({ function: reference }: FunctionProgram, services: RunnerServices): Promise<RunningFunction['location']> {
  const { path, name } = splitReference(reference);
  const inside = path.includes('://') ? undefined : insidePath(path);
  // Use a relative path, which is valid inside an image too.
  if (inside !== undefined && existsSync(join(services.workDirectory, inside))) return { programDirectory: '.', file: inside, name };
  const found = await findModule(path, services.directories, services.pangu);
  const programDirectory = inside === undefined ? dirname(found) : found.slice(0, -inside.length);
  return { programDirectory, file: relative(programDirectory, found), name };
}
