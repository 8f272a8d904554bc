import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { lacks } from '../../../helpers/requirements.ts';
import { seededRandom } from '../../../helpers/seeded-random.ts';
import { RUN_SEED, seeds } from '../../../helpers/seeds.ts';
import { lacksOpenpyxl } from '../../../helpers/workbooks.ts';
import { fileQueries } from './file-queries.ts';

const { read } = fileQueries();

const HELPER = join(import.meta.dirname, '../../../helpers/libreoffice.py');
const lacksXlsxWriter = (): boolean => lacks('XlsxWriter', spawnSync('python3', ['-c', 'import xlsxwriter']).status === 0);

/** A cell as LibreOffice has it. */
interface FoundCell {
  kind: string | null;
  value: string | null;
  shown: string;
}

const random = seededRandom(RUN_SEED);
const pick = <T>(...all: T[]): T => all[random.int(all.length)]!;
const timestamp = (): string => new Date(Date.UTC(1950, 0, 1) + random.int(40_000) * 86_400_000 + random.int(86_400) * 1_000).toISOString();

const COLUMNS: Record<string, { type: string; make(): object }> = {
  id: { type: 'BIGINT', make: () => ({ value: random.int(2e9) - 1e9, format: pick('General', '#,##0', '0.00E+00') }) },
  amount: {
    type: 'DOUBLE',
    make: () => ({ value: (random.int(2e6) - 1e6) / pick(7, 1_000, 1e9), format: pick('0.0', '0%', '#,##0.00 [$€-407]') }),
  },
  name: { type: 'VARCHAR', make: () => ({ value: `${pick('a,"b"', 'Köln', '飞天 <&>', 'two\nlines', "it's")}${random.int(9)}` }) },
  code: { type: 'VARCHAR', make: () => ({ value: random.int(99_999), format: pick('000000', '000\\.000\\-00', '"No "000000') }) },
  flag: { type: 'BOOLEAN', make: () => ({ value: random.int(2) === 0 }) },
  day: {
    type: 'DATE',
    make: () => ({ kind: 'date', value: timestamp().slice(0, 10), format: pick('mm-dd-yy', 'dd\\.mm\\.yyyy', 'mmm-yy') }),
  },
  created: { type: 'TIMESTAMP', make: () => ({ kind: 'datetime', value: timestamp().slice(0, 19), format: 'yyyy-mm-dd hh:mm:ss' }) },
  time: { type: 'TIME', make: () => ({ kind: 'time', value: timestamp().slice(11, 19), format: pick('h:mm:ss', 'h:mm AM/PM') }) },
};

function expectedOf({ kind, value, shown }: FoundCell, name: string): unknown {
  if (kind === null) return 'null';
  if (name === 'code' || kind === 'string') return shown;
  if (name === 'flag') return shown.toLowerCase();
  if (kind === 'time') return value!.replace(/^PT(\d+)H(\d+)M(\d+)S$/, '$1:$2:$3');
  if (name === 'created') return value!.includes('T') ? value!.replace('T', ' ') : `${value} 00:00:00`;
  return kind === 'date' ? value : expect.closeTo(Number(value), 13 - Math.ceil(Math.log10(Math.abs(Number(value)) || 1)));
}

test.skipIf(lacks('soffice') || lacksOpenpyxl() || lacksXlsxWriter())(
  'generated workbooks of openpyxl, XlsxWriter and LibreOffice have the cells that LibreOffice finds in them',
  async () => {
    const directory = await mkdtemp(join(tmpdir(), 'feitian-libreoffice-'));
    onTestFinished(() => rm(directory, { recursive: true }));
    const names = Object.keys(COLUMNS);
    const makeRow = (): object[] => names.map((name) => (name !== 'id' && random.int(8) === 0 ? { value: null } : COLUMNS[name]!.make()));
    const sheets = Array.from({ length: seeds(4, 2) }, () => [names.map((value) => ({ value })), ...Array.from({ length: 80 }, makeRow)]);
    const output = execFileSync('python3', [HELPER, directory], { input: JSON.stringify(sheets), maxBuffer: 1 << 26 });
    const found = Object.entries<FoundCell[][]>(JSON.parse(String(output)));

    expect(found).toHaveLength(4 * sheets.length);
    for (const [path, [_header, ...cells]] of found) {
      const { columns, rows, notes } = await read({ 'a.xlsx': await readFile(path) });
      expect({ columns, notes }, path).toEqual({ columns: names.map((name) => `${name} ${COLUMNS[name]!.type}`), notes: '' });
      const values = rows.map((row) => row.split('|').map((text, i) => (i < 2 && text !== 'null' ? Number(text) : text)));
      expect(values, path).toEqual(cells.map((row) => row.map((cell, i) => expectedOf(cell, names[i]!))));
    }
  },
  600_000,
);
