import { readFile } from 'node:fs/promises';
import { buffer } from 'node:stream/consumers';
import { decodeText } from '../../services/base/decode-text.ts';

const PROBLEMS: Record<string, string> = { ENOENT: 'does not exist', EISDIR: 'is a directory; name a file' };

const inputName = (source: string): string => (source === '-' ? 'standard input' : source);

/** Reads a file, or standard input for `-`. */
export async function readInput(source: string): Promise<Buffer> {
  return await (source === '-' ? buffer(process.stdin) : readFile(source)).catch((error: NodeJS.ErrnoException) => {
    const problem = PROBLEMS[error.code ?? ''] ?? `cannot be read: ${error.message}`;
    throw new Error(`${inputName(source)} ${problem}`, { cause: error });
  });
}

/** Reads UTF-8, or UTF-16 with its byte-order mark. */
export async function readTextInput(source: string): Promise<string> {
  const bytes = await readInput(source);
  try {
    return decodeText(bytes);
  } catch (error) {
    throw new Error(`${inputName(source)}: ${(error as Error).message}`, { cause: error });
  }
}
