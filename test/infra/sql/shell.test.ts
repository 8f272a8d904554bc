import { mkdtemp, readFile, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { expect, test } from 'vitest';
import { FittingTable } from '../../../infra/cli/odps/fitting-table.ts';
import { History, oneLine } from '../../../infra/cli/odps/history.ts';
import { sqlShell } from '../../../infra/cli/odps/shell.ts';
import { eventually } from '../../helpers/eventually.ts';

/** A terminal that is typed on by a test. */
function openShell(run: (sql: string, signal: AbortSignal) => Promise<number>, history: string[] = []) {
  const [input, output] = [new PassThrough(), new PassThrough()];
  let shown = '';
  output.on('data', (text) => {
    shown += text;
  });
  const stored: string[] = [];
  const asked: string[] = [];
  const ended = sqlShell({
    input,
    output,
    history: { statements: history, add: async (statement) => void stored.push(statement) },
    run: (sql, signal) => {
      asked.push(sql);
      return run(sql, signal);
    },
    complete: async (before) => [['from'], before.slice(-1)],
  });
  return { type: (text: string) => void input.write(text), shown: () => shown, asked, stored, ended };
}

test('the shell runs each statement when it is complete, and remembers it as one line', async () => {
  const shell = openShell(async () => 2, ['select 0;']);
  shell.type('select 1,\n');
  shell.type("  2 -- a comment\nfrom 'a;b'; select 3;\n");
  await eventually(() => expect(shell.asked).toEqual(["select 1,\n  2 -- a comment\nfrom 'a;b'", 'select 3']));
  await eventually(() => expect(shell.shown()).toMatch(/2 rows, \d+ ms/));
  expect(shell.stored).toEqual(["select 1, 2 from 'a;b';", 'select 3;']);
  shell.type('\u001b[A\u001b[A');
  shell.type('\n');
  await eventually(() => expect(shell.asked[2]).toBe("select 1, 2 from 'a;b'"));
  shell.type('\\d sales\n');
  await eventually(() => expect(shell.asked[3]).toBe('describe sales'));
  shell.type('\\q\n');
  await shell.ended;
});

test('Ctrl-C ends the query and not the shell, and drops what was typed', async () => {
  const shell = openShell((_, signal) => new Promise((_, reject) => signal.addEventListener('abort', () => reject(new Error('ended')))));
  shell.type('select 1;\n');
  await eventually(() => expect(shell.asked).toHaveLength(1));
  shell.type('\u0003');
  await eventually(() => expect(shell.shown()).toContain('the query was cancelled'));
  shell.type('selec');
  shell.type('\u0003');
  shell.type('select 2;\n');
  await eventually(() => expect(shell.asked[1]).toBe('select 2'));
  shell.type('\u0003');
  shell.type('\u0004');
  await shell.ended;
});

test('the history is kept in a file that only its user can read', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'feitian-test-history-'));
  const path = join(directory, 'feitian', 'sql-history');
  const warnings: string[] = [];
  const open = () => History.open(path, (text) => warnings.push(text));
  const first = await open();
  for (const statement of ['select 1;', 'select 2;']) await first.add(statement);
  expect((await open()).statements).toEqual(['select 2;', 'select 1;']);
  expect((await stat(path)).mode & 0o777).toBe(0o600);
  for (let n = 0; n < 2_001; n++) await first.add(`select ${n};`);
  expect((await open()).statements).toHaveLength(1_000);
  expect((await readFile(path, 'utf8')).split('\n')).toHaveLength(1_001);
  expect(warnings).toEqual([]);
  await rm(directory, { recursive: true });
  expect((await History.open('/dev/null/x', (text) => warnings.push(text))).statements).toEqual([]);
  expect(warnings).toEqual([expect.stringContaining('there is no history')]);
});

test('a text of several lines can not be called back as one', () => {
  expect(oneLine("select 'a\nb'")).toBeUndefined();
});

test.each([
  [20, 'city   amount\nParis      10\nRome        2\n'],
  [12, '-- row 1 ---\ncity    Paris\namount  10\n-- row 2 ---\ncity    Rome\namount  2\n'],
])('on a terminal of %i columns, rows are a table if it fits, and records otherwise', async (width, expected) => {
  let text = '';
  const table = new FittingTable(['city', { title: 'amount', align: 'right' }], width, async (more) => {
    text += more;
    return true;
  });
  for (const row of [
    ['Paris', '10'],
    ['Rome', '2'],
  ])
    await table.add(row);
  await table.end();
  expect(text).toBe(expected);
});
