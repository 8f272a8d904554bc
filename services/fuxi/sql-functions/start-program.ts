import { spawn } from 'node:child_process';
import { closeSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { messageOf } from '../../base/errors.ts';
import type { SqlFunction } from '../query-contract.ts';
import { killLeftoverProcesses } from '../runner/isolation/end-leftovers.ts';
import { containerEnvironment, tmpVariables } from '../runner/isolation/environment.ts';
import { sandboxed } from '../runner/isolation/sandbox.ts';
import type { RunnerServices } from '../runner/runner-services.ts';
import { openPipe } from './message-pipes.ts';

/** Reads a script beside this file. It is passed as text, because the sandbox user may be unable to read Feitian's directory. */
const textOf = (file: string): string => readFileSync(new URL(file, import.meta.url), 'utf8');
const COMMANDS: Readonly<Record<SqlFunction['language'], () => readonly string[]>> = {
  python: () => ['python3', '-c', textOf('./serve-python.py')],
  typescript: () => [process.execPath, '--input-type=module', '--eval', textOf('./serve-typescript.mjs')],
};

export interface StartedProgram {
  /** File descriptors of the pipes to and from the subprocess. */
  requests: number;
  answers: number;
  /** The exit status, such as `exit code 1`. */
  exited: Promise<string>;
  close(): Promise<void>;
}

/** Starts the subprocess that runs a user-defined SQL function, in the container's sandbox. @param directory where its FIFOs go */
export function startProgram(
  { name, language }: SqlFunction,
  services: Pick<RunnerServices, 'sandbox' | 'shortTmpDirectory' | 'tmpDirectory' | 'workDirectory'>,
  directory: string,
): StartedProgram {
  const { sandbox, tmpDirectory, workDirectory } = services;
  const startedAtMs = performance.now();
  const requests = openPipe(join(directory, `${name}.requests`));
  const answers = openPipe(join(directory, `${name}.answers`));
  const command = COMMANDS[language]();
  // A function needs only its arguments, so it gets no network.
  const start = sandbox ? sandboxed(command, sandbox, { workDirectory, tmpDirectory, network: false }) : { command, options: {}, env: {} };
  const child = spawn(start.command[0]!, start.command.slice(1), {
    ...start.options,
    cwd: workDirectory,
    // The function is part of a query, whose result must not depend on the host.
    env: { ...containerEnvironment(services), TZ: 'UTC', LC_ALL: 'C.UTF-8', ...tmpVariables(services), ...start.env },
    stdio: ['ignore', 1, 2, requests.read, answers.write],
  });
  const exited = new Promise<string>((resolve) => {
    child.once('error', (error) => resolve(messageOf(error)));
    child.once('exit', (exitCode, signal) => resolve(signal ? `killed by ${signal}` : `exit code ${exitCode}`));
  });
  // Close the child's ends here, so that its exit shows as EOF or EPIPE.
  for (const end of [requests.read, answers.write]) closeSync(end);
  return {
    requests: requests.write,
    answers: answers.read,
    exited,
    async close() {
      for (const end of [requests.write, answers.read]) closeSync(end);
      await exited;
      if (child.pid !== undefined) killLeftoverProcesses(child.pid, performance.now() - startedAtMs);
    },
  };
}
