/** Starts the process that calls a user's function, in the same sandbox and with the same environment as a command. */
import { fchownSync, lchownSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join, relative } from 'node:path';
import { pathToFileURL } from 'node:url';
import { newId } from '../../base/ids.ts';
import type { FunctionProgram } from '../contract.ts';
import { type CommandProcess, spawnCommand } from '../runner/command/command-process.ts';
import { SHARED_IN_IMAGE } from '../runner/isolation/enter-image.ts';
import { programEnvironment } from '../runner/isolation/environment.ts';
import { sandboxed, sandboxOptionsOf } from '../runner/isolation/sandbox.ts';
import type { AttemptAssignment } from '../runner/messages.ts';
import type { RunnerServices } from '../runner/runner-services.ts';
import { openPipe } from '../sql-functions/message-pipes.ts';
import { threadsFor } from './attempt-database.ts';
import { copyPackage, pythonMain } from './own-package.ts';

/** Moves the runner's message pipes to descriptors 3 and 4. The function then has an empty stdin, and all that it prints goes to the log. */
const REDIRECT = 'exec "$@" 3<&0 4>&1 </dev/null >&2';
/** Variables that limit the threads of libraries. Arrow, OpenBLAS, MKL and torch all read OMP_NUM_THREADS. */
const THREAD_VARIABLES = ['OMP_NUM_THREADS', 'POLARS_MAX_THREADS', 'RAYON_NUM_THREADS', 'NUMEXPR_NUM_THREADS'];
/** The share of the container's memory for the heap of a TypeScript function. */
const HEAP_SHARE = 0.75;
const SERVER_PACKAGE = '_feitian';

/** The path under which the program sees a file of the container's `tmp` directory. */
export const seenByProgram = (path: string, { sandbox, tmpDirectory }: RunnerServices): string =>
  sandbox?.hasNamespaces ? join('/tmp', relative(tmpDirectory, path)) : path;

/**
 * Whether the runner can end a function with all that it has started, and go on to another task. It finds them in /proc. In a sandbox it has dropped
 * its privileges by then, so only Python's fork server can do that, inside its namespace.
 */
export const canEndFunction = (language: FunctionProgram['language'], { sandbox }: RunnerServices): boolean =>
  process.platform === 'linux' && (!sandbox || (sandbox.hasNamespaces && language === 'python'));

export function startFunction({ language }: FunctionProgram, assignment: AttemptAssignment, services: RunnerServices): CommandProcess {
  const { sandbox, tmpDirectory, workDirectory } = services;
  const command = ['sh', '-c', REDIRECT, 'feitian', ...functionCommand(language, assignment, services, { mayFork: true })];
  const options = { workDirectory, tmpDirectory, ...sandboxOptionsOf(assignment) };
  const start = sandbox ? sandboxed(command, sandbox, options) : { command, options: {}, env: {} };
  const env = { ...functionEnvironment(assignment, services), ...start.env };
  // Node would give the process a socket, which Linux can't open as /dev/stdout or /dev/stderr.
  const errors = openPipe(join(services.scratchDirectory, newId('stderr')));
  if (sandbox) fchownSync(errors.write, sandbox.uid, sandbox.uid);
  return spawnCommand({ command: start.command, directory: workDirectory, env, hasInput: true }, start.options, errors);
}

/** The command reads requests from descriptor 3, and answers on 4. */
export function functionCommand(
  language: FunctionProgram['language'],
  assignment: AttemptAssignment,
  services: RunnerServices,
  { mayFork }: { mayFork: boolean },
): string[] {
  const { sandbox, tmpDirectory } = services;
  const server = seenByProgram(copyServer(language, join(tmpDirectory, '.feitian', SERVER_PACKAGE), sandbox?.uid), services);
  return language === 'python' ? pythonCommand(server, services, mayFork) : nodeCommand(server, assignment);
}

export function functionEnvironment(assignment: AttemptAssignment, services: RunnerServices): Record<string, string> {
  const threads = Object.fromEntries(THREAD_VARIABLES.map((name) => [name, String(threadsFor(assignment.resources))]));
  return { ...threads, ...programEnvironment(assignment, services) };
}

function copyServer(language: FunctionProgram['language'], directory: string, uid: number | undefined): string {
  copyPackage(new URL(language === 'python' ? './python' : './javascript', import.meta.url), directory);
  // The runner removes them as the sandbox user, when the task has ended.
  if (uid !== undefined) for (const each of [directory, dirname(directory)]) lchownSync(each, uid, uid);
  return directory;
}

function pythonCommand(server: string, services: RunnerServices, mayFork: boolean): string[] {
  const forks = mayFork && canEndFunction('python', services) ? [services.sandbox ? 'namespace' : 'group'] : [];
  return pythonMain(`${SERVER_PACKAGE}.serve`, dirname(server), forks);
}

function nodeCommand(server: string, { image, resources }: AttemptAssignment): string[] {
  const { resolve } = createRequire(import.meta.url);
  const seen = (file: string): string =>
    image ? join(SHARED_IN_IMAGE, 'node_modules/tsx', relative(dirname(resolve('tsx/package.json')), file)) : file;
  const loaders = ['tsx/cjs/api', 'tsx/esm'].map((name) => pathToFileURL(seen(resolve(name))).href);
  const heap = `--max-old-space-size=${Math.floor(resources.memoryMiB * HEAP_SHARE)}`;
  return [image ? 'node' : process.execPath, heap, join(server, 'serve.mjs'), ...loaders];
}
