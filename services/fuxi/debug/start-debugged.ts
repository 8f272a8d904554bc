/** Starts a function's process on the user's terminal. */

import { spawn } from 'node:child_process';
import { Readable, type Writable } from 'node:stream';
import type { FunctionProgram } from '../contract.ts';
import { functionCommand, functionEnvironment } from '../functions/start-function.ts';
import { type CommandProcess, exitOf } from '../runner/command/command-process.ts';
import type { AttemptAssignment } from '../runner/messages.ts';
import type { RunnerServices } from '../runner/runner-services.ts';

export interface DebugOptions {
  hasDebugger: boolean;
  inspectorPort: number;
  /** The descriptor for what the function and pdb print. */
  stdout: number;
}

export function startDebugged(
  { language }: FunctionProgram,
  assignment: AttemptAssignment,
  services: RunnerServices,
  { hasDebugger, inspectorPort, stdout }: DebugOptions,
): CommandProcess {
  const [interpreter, ...rest] = functionCommand(language, assignment, services, { mayFork: false });
  const inspect = hasDebugger && language === 'typescript' ? [`--inspect=127.0.0.1:${inspectorPort}`] : [];
  const child = spawn(interpreter!, [...inspect, ...rest], {
    cwd: services.workDirectory,
    env: functionEnvironment(assignment, services),
    stdio: ['inherit', stdout, 'inherit', 'pipe', 'pipe'],
  });
  return {
    pid: child.pid,
    stdin: child.stdio[3] as Writable,
    stdout: child.stdio[4] as Readable,
    stderr: Readable.from([]),
    exited: exitOf(child),
    kill: () => child.kill('SIGKILL'),
  };
}
