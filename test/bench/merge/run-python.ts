import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

/** Runs a script beside this file. @returns the JSON that it prints, if any */
export async function runPython<Result>(python: string, script: string, ...args: string[]): Promise<Result> {
  const { stdout } = await promisify(execFile)(python, [fileURLToPath(new URL(script, import.meta.url)), ...args]);
  return stdout.startsWith('{') ? JSON.parse(stdout) : (undefined as Result);
}
