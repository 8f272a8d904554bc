import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import { describeError } from '../../terminal/action.ts';
import { sanitizeText } from '../../terminal/sanitize.ts';
import { formatMs, quantity } from '../../terminal/units.ts';
import { type History, oneLine } from './history.ts';
import { splitSql } from './split-sql.ts';

const PROMPT = 'sql> ';
const CONTINUATION_PROMPT = '...> ';
const WELCOME = 'End each query with a semicolon. Ctrl-C ends a query, Ctrl-D leaves, \\? shows more.';
const HELP = `\\d              tables
\\d NAME         columns of a table, or of a file: \\d 'pangu://local/sales.csv'
\\q              leave, as Ctrl-D does
Tab             completes words, names and paths
Up              earlier queries
Files of this host are read by their names: select * from 'sales.csv';`;

export interface SqlShell {
  input: Readable;
  output: Writable;
  history: Pick<History, 'statements' | 'add'>;
  /** Runs a statement and prints its result. @returns the number of rows */
  run(sql: string, signal: AbortSignal): Promise<number | undefined>;
  /** @param before the input before the cursor. @returns the completions, and the part of the input that they replace */
  complete(before: string): Promise<[found: string[], text: string]>;
}

/** The interactive loop of `feitian sql`: runs each statement at its semicolon. Ctrl-C cancels a running query or drops the input; Ctrl-D quits. */
export async function sqlShell({ input, output, history, run, complete }: SqlShell): Promise<void> {
  const pastStatements = [...history.statements];
  let typed = '';
  let running: AbortController | undefined;
  const lines = createInterface({
    input,
    output,
    terminal: true,
    prompt: PROMPT,
    history: [...pastStatements],
    historySize: 1_000,
    completer: (before: string, done: (error: null, found: [string[], string]) => void) =>
      void complete(typed + before).then(
        (found) => done(null, found),
        () => done(null, [[], before]), // the cluster does not answer
      ),
  });
  // Readline's history holds single lines. Replace them with whole statements.
  let readlineHistory: string[] = [];
  lines.on('history', (all) => {
    readlineHistory = all;
  });
  const remember = (unfinished: readonly string[]): void =>
    void readlineHistory.splice(0, readlineHistory.length, ...unfinished.toReversed(), ...pastStatements);

  const print = (text: string): unknown => output.write(`${text}\n`);
  let isClosed = false;
  lines.once('close', () => {
    isClosed = true;
  });
  const showPrompt = (): void => {
    if (isClosed) return;
    lines.setPrompt(typed === '' ? PROMPT : CONTINUATION_PROMPT);
    lines.prompt();
  };
  const execute = async (sql: string): Promise<void> => {
    const { signal } = (running = new AbortController());
    const startedMs = performance.now();
    try {
      const rows = await run(sql, signal);
      const time = formatMs(performance.now() - startedMs);
      if (rows !== undefined) print(rows > 0 ? `${quantity(rows, 'row')}, ${time}` : time);
    } catch (error) {
      print(signal.aborted ? 'the query was cancelled' : sanitizeText(describeError(error)));
    }
    running = undefined;
  };

  lines.on('SIGINT', () => {
    if (running) return running.abort();
    typed = '';
    // Clear readline's buffer directly: it has no API to drop the input without also erasing it from the screen.
    Object.assign(lines, { line: '', cursor: 0 });
    output.write('\n');
    showPrompt();
  });
  print(WELCOME);
  showPrompt();
  for await (const line of lines) {
    const command = typed === '' ? /^\s*(\\\S+|help|quit|exit)\s*(.*?)[\s;]*$/i.exec(line) : null;
    if (command) {
      const [, name, about] = command;
      if (/^(\\q|quit|exit)$/i.test(name!)) break;
      if (name === '\\d') await execute(about ? `describe ${about}` : 'show tables');
      else print(HELP);
      pastStatements.unshift(line);
    } else {
      const { statements, rest } = splitSql(`${typed}${line}\n`);
      typed = rest === '' ? '' : `${rest}\n`;
      for (const sql of statements) {
        const whole = oneLine(sql);
        if (whole !== undefined && `${whole};` !== pastStatements[0]) {
          pastStatements.unshift(`${whole};`);
          await history.add(`${whole};`);
        }
        await execute(sql);
      }
    }
    remember(typed.split('\n').filter((part) => part !== ''));
    showPrompt();
  }
  lines.close();
  output.write('\n');
}
