/** Explains why a task's command did not start. The system says "no such file" both for a missing script and for a missing interpreter. */
import { open } from 'node:fs/promises';
import { resolve } from 'node:path';
import { FuxiError } from '../../contract.ts';

export async function whyNotStarted(file: string, directory: string, error: NodeJS.ErrnoException): Promise<FuxiError> {
  const notFound = (reason: string): FuxiError => new FuxiError('ProgramNotFound', reason, { cause: error });
  const name = shownName(file, directory);
  if (error.code === 'EACCES')
    return notFound(`"${name}" is not executable; run chmod +x on it, or put its interpreter before it, such as "bash"`);
  if (error.code !== 'ENOENT') return new FuxiError('ProgramFailed', `"${name}" could not be started: ${error.message}`, { cause: error });
  const first = await firstLine(file, directory);
  if (first === undefined) return notFound(`there is no command "${name}"`);
  const lineEnds = windowsLineEnds(name, first);
  if (lineEnds) return notFound(lineEnds);
  const interpreter = /^#!\s*(\S+)/.exec(first)?.[1];
  if (interpreter) return notFound(`"${name}" exists, but the interpreter in its first line does not: ${interpreter}`);
  return notFound(`"${name}" exists, but it was built for another system: its loader is missing`);
}

/** For a command whose exit code means that a shell or `env` did not find a program: the explanation, if Windows line ends are the cause. */
export async function whyCommandNotFound(file: string, directory: string): Promise<string | undefined> {
  const first = await firstLine(file, directory);
  return first === undefined ? undefined : windowsLineEnds(shownName(file, directory), first);
}

/** The name as the user knows it: relative to the working directory. */
const shownName = (file: string, directory: string): string => (file.startsWith(`${directory}/`) ? file.slice(directory.length + 1) : file);

function windowsLineEnds(name: string, firstLine: string): string | undefined {
  if (!/^#!.*\r$/.test(firstLine)) return undefined;
  return `"${name}" has Windows line ends (\\r\\n), so its interpreter "${firstLine.replace(/^#!\s*/, '').trimEnd()}\\r" is not found; save it with \\n, for example with dos2unix`;
}

/** Only the first line of a script matters, and systems read at most 256 bytes of it. */
const LINE_BYTES_MAX = 256;

/** Undefined if the file does not exist, or has no slash in its name: scripts that are found in PATH are assumed to be correct. */
async function firstLine(file: string, directory: string): Promise<string | undefined> {
  if (!file.includes('/')) return undefined;
  const opened = await open(resolve(directory, file), 'r').catch(() => undefined);
  if (!opened) return undefined;
  try {
    const { buffer, bytesRead } = await opened.read(Buffer.alloc(LINE_BYTES_MAX), 0, LINE_BYTES_MAX, 0);
    return buffer.toString('utf8', 0, bytesRead).split('\n', 1)[0]!;
  } catch {
    return undefined;
  } finally {
    await opened.close();
  }
}
