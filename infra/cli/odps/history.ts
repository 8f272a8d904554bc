import { appendFile, mkdir, readFile, writeFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { messageOf } from '../../../services/base/errors.ts';
import { sqlTokens } from '../../../services/odps/core/sql-tokens.ts';
import type { Environment } from '../../temporal-config.ts';

const STATEMENTS_MAX = 1_000;

/** The history file, in the state directory of the XDG Base Directory Specification. */
export const historyPath = (env: Environment = process.env): string =>
  join(env.XDG_STATE_HOME || join(env.HOME || homedir(), '.local', 'state'), 'feitian', 'sql-history');

/** The SQL shell's history, in a file that only this user can read. Several shells can append to it at the same time. */
export class History {
  readonly #path: string;
  readonly #warn: (text: string) => void;
  /** Most recent first. */
  readonly statements: readonly string[];

  private constructor(path: string, statements: readonly string[], warn: (text: string) => void) {
    this.#path = path;
    this.statements = statements;
    this.#warn = warn;
  }

  /** @param warn called if the file cannot be used. The shell then works without a history */
  static async open(path: string, warn: (text: string) => void): Promise<History> {
    const text = await readFile(path, 'utf8').catch((error) => {
      if (error.code !== 'ENOENT') warn(`there is no history: ${messageOf(error)}`);
      return '';
    });
    const all = text.split('\n').filter((line) => line !== '');
    // Truncate only at twice the limit, so that the file is rarely rewritten.
    if (all.length > 2 * STATEMENTS_MAX)
      await writeFile(path, `${all.slice(-STATEMENTS_MAX).join('\n')}\n`, { mode: 0o600 }).catch(() => {}); // If this fails, the next shell tries again.
    return new History(path, all.slice(-STATEMENTS_MAX).reverse(), warn);
  }

  async add(statement: string): Promise<void> {
    try {
      await mkdir(dirname(this.#path), { recursive: true, mode: 0o700 });
      await appendFile(this.#path, `${statement}\n`, { mode: 0o600 });
    } catch (error) {
      this.#warn(`the history was not stored: ${messageOf(error)}`);
    }
  }
}

/**
 * Joins a multi-line statement into one history entry. Comments are dropped, because a line comment would hide the rest.
 * @returns undefined if a literal spans several lines
 */
export function oneLine(sql: string): string | undefined {
  let [line, end] = ['', 0];
  for (const token of sqlTokens(sql)) {
    if (token.start > end && line !== '') line += ' ';
    line += sql.slice(token.start, token.end);
    end = token.end;
  }
  return line.includes('\n') ? undefined : line;
}
