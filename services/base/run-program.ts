import { type ChildProcess, type ExecFileException, execFile } from 'node:child_process';

export interface UserIds {
  uid: number;
  gid: number;
}

export interface RunOptions {
  timeoutMs: number;
  env?: Record<string, string | undefined>;
  cwd?: string;
  uid?: number;
  gid?: number;
  signal?: AbortSignal;
}

const running = new Set<ChildProcess>();
let stopped = false;

/** Call this before the process exits: kills all running programs and prevents new ones. Their callers get an error. */
export function stopPrograms(): void {
  stopped = true;
  for (const child of running) child.kill('SIGKILL');
}

/** Runs a program to its end and returns its output. An error explains the reason in one to three lines. */
export function runProgram(command: string, args: readonly string[], options: RunOptions): Promise<{ stdout: string; stderr: string }> {
  const { timeoutMs, env, ...rest } = options;
  return new Promise((resolve, reject) => {
    if (stopped) return reject(new Error(`${command} was not started, because this process is stopping`));
    const maxBuffer = 16 * 1_048_576;
    const settings = { timeout: timeoutMs, killSignal: 'SIGKILL' as const, maxBuffer, env: { ...process.env, ...env }, ...rest };
    const child = execFile(command, [...args], settings, (error, stdout, stderr) => {
      running.delete(child);
      if (error) reject(new Error(reasonOf(error, command, timeoutMs, stderr || stdout), { cause: error }));
      else resolve({ stdout, stderr });
    });
    running.add(child);
  });
}

function reasonOf(error: ExecFileException, command: string, timeoutMs: number, output: string): string {
  if (error.code === 'ENOENT') return `${command} is not installed`;
  if (error.name === 'AbortError') return 'cancelled';
  if (error.killed) return `still running after ${timeoutMs / 1000} s`;
  return lastLines(output, 3) || `exit code ${error.code ?? error.signal}`;
}

export function lastLines(text: string, count: number): string {
  return text
    .trimEnd()
    .split('\n')
    .slice(-count)
    .map((line) => line.trim())
    .filter((line) => line !== '')
    .join('\n');
}
