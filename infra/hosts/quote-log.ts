import { readFile } from 'node:fs/promises';
import { lastLines } from '../../services/base/run-program.ts';

/** The last lines of a log, indented below its path, for the message about a process that keeps exiting. */
export async function quoteLog(log: string, lines: number, charactersMax = Number.POSITIVE_INFINITY): Promise<string> {
  const text = await readFile(log, 'utf8').catch(() => '');
  return `The end of ${log}:\n${lastLines(text.slice(-charactersMax), lines).replaceAll(/^/gm, '  ')}`;
}
