/**
 * Splits a script of pg_dump into statements and the rows of COPY. It relies on pg_dump's layout, in which each statement ends a line. All text is
 * Latin-1, one character for each byte, so that it passes through unchanged in any encoding.
 */
import { RdsError } from '../../contract.ts';
import { decoded, NAME } from './names.ts';

export interface DumpPart {
  kind: 'statement' | 'rows';
  text: string;
}

const COPY = new RegExp(`^COPY (${NAME}\\.${NAME}) .*FROM stdin;\\s*$`, 's');
const QUOTE_OR_COMMENT = /--|["']|(?<![\w$])\$(?:[A-Za-z_]\w*)?\$/g;
/** The header of a script is within its first bytes. */
export const HEAD_BYTES = 512;

export const invalidDump = (why: string): RdsError => new RdsError('TransferFailed', why);

/** Errors: TransferFailed. */
export function assertScript(head: string): void {
  if (/^-- PostgreSQL database dump\r?$/m.test(head)) return;
  if (head.includes('-- PostgreSQL database cluster dump'))
    throw invalidDump('the file is from pg_dumpall; dump one database with pg_dump');
  if (head.startsWith('\xff\xfe')) throw invalidDump('the file was converted to UTF-16, as PowerShell does with ">"; use pg_dump --file');
  throw invalidDump(
    'the file is not a dump of pg_dump, in the plain or the custom format. Run other scripts with: feitian rds psql NAME -f FILE',
  );
}

export class DumpReader {
  /** The rows so far, by the quoted name of their table. */
  readonly rows = new Map<string, number>();
  #unread = '';
  #statement = '';
  #openQuote = '';
  #table: string | undefined;
  #isComplete = false;
  /** On Windows, pg_dump puts a carriage return before every line feed, also within quotes. */
  #hasReturns = false;

  *read(chunk: string): Generator<DumpPart> {
    const end = chunk.lastIndexOf('\n') + 1;
    if (end === 0) return void (this.#unread += chunk);
    const lines = this.#unread + chunk.slice(0, end);
    this.#unread = chunk.slice(end);
    for (let at = 0; at < lines.length; ) {
      const table = this.#table;
      const next = table === undefined ? lines.indexOf('\n', at) + 1 : this.#countRows(table, lines, at);
      const text = table === undefined ? this.#addLine(lines.slice(at, next)) : lines.slice(at, next);
      if (text !== undefined) yield { kind: table === undefined ? 'statement' : 'rows', text };
      at = next;
    }
  }

  /** Errors: TransferFailed. */
  *end(): Generator<DumpPart> {
    yield* this.read('\n');
    if (!this.#isComplete || this.#statement !== '' || this.#table !== undefined)
      throw invalidDump('the dump is cut off: it does not end with "PostgreSQL database dump complete"');
  }

  /** @returns the offset after the end marker, or after the last line */
  #countRows(table: string, lines: string, from: number): number {
    let [at, count] = [from, this.rows.get(table) ?? 0];
    for (; at < lines.length && this.#table !== undefined; at = lines.indexOf('\n', at) + 1) {
      if (lines.startsWith('\\.', at)) this.#table = undefined;
      else count++;
    }
    this.rows.set(table, count);
    return at;
  }

  /** @returns the statement that this line ends. A command of psql is one too */
  #addLine(line: string): string | undefined {
    if (this.#statement === '') {
      if (line.startsWith('-- PostgreSQL database dump'))
        [this.#isComplete, this.#hasReturns] = [line.includes('complete'), line.endsWith('\r\n')];
      if (/^(\xef\xbb\xbf)?(--|\s*$)/.test(line)) return undefined;
      if (line.startsWith('\\')) return line;
    }
    this.#statement += this.#hasReturns ? line.replace(/\r\n$/, '\n') : line;
    if (!this.#unquotedEnd(line).trimEnd().endsWith(';')) return undefined;
    const statement = this.#statement;
    const table = COPY.exec(statement)?.[1];
    [this.#statement, this.#table] = ['', table && decoded(table)];
    return statement;
  }

  /** Follows the quotes of a line. @returns its text after the last of them, without a comment */
  #unquotedEnd(line: string): string {
    for (let at = 0; ; ) {
      const closing = line.indexOf(this.#openQuote, at);
      if (closing < 0) return '';
      QUOTE_OR_COMMENT.lastIndex = at = closing + this.#openQuote.length;
      const found = QUOTE_OR_COMMENT.exec(line);
      this.#openQuote = found && found[0] !== '--' ? found[0] : '';
      if (this.#openQuote === '') return line.slice(at, found?.index);
      at = QUOTE_OR_COMMENT.lastIndex;
    }
  }
}
