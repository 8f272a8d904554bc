import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { newId } from '../../../../services/base/ids.ts';
import { seededRandom } from '../../../helpers/seeded-random.ts';
import { RUN_SEED, seeds } from '../../../helpers/seeds.ts';
import { lacksOpenpyxl, writeWorkbook } from '../../../helpers/workbooks.ts';
import { type EngineUnderTest, ROOT, startEngine } from './engine-under-test.ts';

let odps: EngineUnderTest;
beforeAll(async () => {
  odps = await startEngine();
});
afterAll(() => odps?.stop());

const workbook = (rows: unknown[][], more: object = {}): Buffer => writeWorkbook({ sheets: { data: rows }, ...more });
const zip = (files: Record<string, string | Buffer>, like?: Buffer): Buffer =>
  writeWorkbook({
    files: Object.fromEntries(Object.entries(files).map(([name, content]) => [name, Buffer.from(content).toString('base64')])),
    like: like?.toString('base64'),
  });

/** @returns the quoted path of the file, or of the directory of several */
async function saved(files: Record<string, Buffer | string>): Promise<string> {
  const [directory, names] = [`/${newId('book')}`, Object.keys(files)];
  for (const name of names) await odps.pangu.writeFile(`${directory}/${name}`, files[name]!, { parents: true });
  return `'pangu://test${directory}${names.length === 1 ? `/${names[0]}` : ''}'`;
}

async function ask(sql: string): Promise<{ columns: string[]; rows: string[]; notes: string }> {
  const session = await odps.engine.open(ROOT);
  try {
    const answer = await (await session.prepare(sql)).run([], new AbortController().signal);
    const rows: string[] = [];
    for await (const portion of answer.rows) rows.push(...portion.map((row) => row.map(String).join('|')));
    return { columns: answer.columns.map(({ name, type }) => `${name} ${type}`), rows, notes: (answer.notes ?? []).join('\n') };
  } finally {
    await session.close();
  }
}

const read = async (files: Record<string, Buffer | string>, options = '') =>
  ask(options ? `from read_csv(${await saved(files)}, ${options})` : `from ${await saved(files)}`);
const CITIES = [
  ['city', 'n'],
  ['Ulm', 1],
];

describe.skipIf(lacksOpenpyxl())('with openpyxl', () => {
  test('generated cells arrive with their values and types, below a title and in both date systems', async () => {
    const random = seededRandom(RUN_SEED);
    const pick = <T>(...all: T[]): T => all[random.int(all.length)]!;
    const moment = (): string =>
      new Date(Date.UTC(1904, 2, 1) + random.int(60_000) * 86_400_000 + random.int(86_400) * 1_000).toISOString();
    const column = (type: string, make: () => [cell: unknown, shown: string]) => ({ type, make });
    const ofTime = (type: string, kind: string, part: (iso: string) => string, ...formats: string[]) =>
      column(type, () => {
        const value = part(moment());
        return [{ kind, value, format: pick(...formats) }, value.replace('T', ' ')];
      });
    const same = (value: number | string | boolean): [unknown, string] => [value, String(value)];
    const columns = [
      column('BIGINT', () => same(random.int(2e9) - 1e9)),
      column('BOOLEAN', () => same(random.int(2) === 0)),
      column('VARCHAR', () => same(`${pick('a,"b"', 'x;y;z', '\\"', ' Köln', '飞天 <&>', 'two\nlines')}${random.int(9)}`)),
      column('VARCHAR', () => same(`00${random.int(999)}`)),
      column('VARCHAR', () => ((value) => [{ value, format: '00000' }, String(value).padStart(5, '0')])(random.int(9_999))),
      ofTime('DATE', 'date', (iso) => iso.slice(0, 10), 'mm-dd-yy', 'DD.MM.YYYY', '[$-409]d\\-mmm\\-yy;@', 'yyyy"年"m"月"d"日"'),
      ofTime('TIMESTAMP', 'datetime', (iso) => iso.slice(0, 19), 'm/d/yy h:mm', 'yyyy-mm-dd hh:mm:ss'),
      ofTime('TIME', 'time', (iso) => iso.slice(11, 19), 'h:mm', 'hh:mm:ss AM/PM'),
    ];
    for (let round = 0; round < seeds(24, 4); round++) {
      const chosen = columns.filter((_, i) => i === 0 || i === 1 + (round % 7) || random.int(2) === 0);
      const made = Array.from({ length: pick(3, 40, 1_500) }, (_, row) =>
        chosen.map(({ make }, i) => (row > 0 && i > 0 && random.int(5) === 0 ? [null, 'null'] : make())),
      );
      const indent = Array(random.int(3)).fill(null);
      const rows = [
        ...pick([], [['Sales, March'], []]),
        chosen.map((_, i) => `column_${i}`),
        ...made.map((row) => row.map(([cell]) => cell)),
      ];
      const book = workbook(
        rows.map((row) => [...indent, ...row]),
        { is1904: round % 2 === 1, isoDates: round % 4 === 2 },
      );
      expect(await read({ 'a.xlsx': book }), `round ${round}`).toMatchObject({
        columns: chosen.map(({ type }, i) => `column_${i} ${type}`),
        rows: made.map((row) => row.map(([, shown]) => shown).join('|')),
      });
    }
  }, 300_000);

  test('stored results, rich text and the oddities of 1900 are read as Excel shows them', async () => {
    const like = workbook([
      [
        { value: 1, format: 'yyyy-mm-dd' },
        { value: 1, format: '[h]:mm' },
      ],
    ]);
    const rows = [
      '<x:c t="inlineStr"><x:is><x:t>name</x:t></x:is></x:c><x:c t="str"><x:f>A</x:f><x:v>value</x:v></x:c>',
      '<x:c t="inlineStr"><x:is><x:r><x:t>a</x:t></x:r><x:r><x:t>_x0009_b</x:t></x:r><x:rPh><x:t>no</x:t></x:rPh></x:is></x:c><x:c><x:f>0.1+0.2</x:f><x:v>0.30000000000000004</x:v></x:c>',
      '<x:c s="1"><x:v>59</x:v></x:c><x:c s="1"><x:v>61</x:v></x:c>',
      '<x:c s="2"><x:v>1.5</x:v></x:c><x:c t="e"><x:f>1/0</x:f><x:v>#DIV/0!</x:v></x:c>',
    ];
    const sheet = `<x:worksheet><x:sheetData>${rows.map((row) => `<x:row>${row}</x:row>`).join('')}</x:sheetData></x:worksheet>`;
    expect((await read({ 'a.xlsx': zip({ 'xl/worksheets/sheet1.xml': sheet }, like) })).rows).toEqual([
      'a\tb|0.3',
      '1900-02-28|1900-03-01',
      '36:00:00|#DIV/0!',
    ]);
  });

  test('several visible sheets with data need a name, and the message lists them', async () => {
    const one = writeWorkbook({ sheets: { empty: [], 'hidden lists': [['x']], only: CITIES } });
    expect((await read({ 'a.xlsx': one, '~$a.xlsx': 'a lock' })).rows).toEqual(['Ulm|1']);
    const path = await saved({ 'a.xlsx': writeWorkbook({ sheets: { '2025': [['n'], ['=1']], Now: CITIES } }) });
    await expect(ask(`from ${path}`)).rejects.toThrow(`has the sheets "2025", "Now"; write read_xlsx('…', sheet = '…')`);
    expect((await ask(`from read_xlsx(${path}, sheet = 'now')`)).rows).toEqual(['Ulm|1']);
    await expect(ask(`from read_xlsx(${path}, sheet = 'x')`)).rejects.toThrow('has no sheet "x", only "2025", "Now"');
    await expect(ask(`from read_xlsx(${path}, sheet = '2025')`)).rejects.toThrow('cell A2: its formula has no stored result');
  });

  test('a workbook is read by its content, beside CSV, and inside a zip file', async () => {
    const book = workbook(CITIES);
    const files = {
      'a.xls': book,
      'b.csv': book,
      'c.csv': 'n;city\n1;Ulm\n',
      'd.zip': zip({ 'in/e.xlsx': book }),
      'e.xls': 'city\tn\nUlm\t1\n',
    };
    expect((await read(files)).rows).toEqual(Array(5).fill('Ulm|1'));
  });

  test('each file of a zip file has its own dialect, and the others are named', async () => {
    const archive = zip({
      'a.csv': 'city,n\nUlm,1\n',
      'more/b.csv': Buffer.from('\ufeffn;city\r\n2;Köln\r\n', 'utf16le'),
      'c.csv': Buffer.from('Title\n\ncity|n\nGießen|3', 'latin1'),
      '__MACOSX/._a.csv': '\0',
      'README.md': '# Cities',
    });
    const { rows, notes } = await read({ 'a.csv': 'n\tcity\n0\tAu\n', 'b.zip': archive });
    expect(rows).toEqual(['0|Au', '1|Ulm', '2|Köln', '3|Gießen']);
    expect(notes).toMatch(/are not read: README\.md$/m);
    expect((await read({ 'b.zip': archive }, "member = 'b.*'")).rows).toEqual(['2|Köln']);
    expect((await read({ 'b.zip': zip({ 'a.json': '[{"n":\n1}]', 'b.jsonl': '{"n":2}' }) })).rows).toEqual(['1', '2']);
  });

  test('what cannot be read whole is refused with its cause', async () => {
    const [book, tables] = [workbook(CITIES), zip({ 'a.csv': 'n\n1\n', 'b.json': '{"n":1}' })];
    const withField = (file: Buffer, offset: number, value: number): Buffer => {
      const copy = Buffer.from(file);
      for (let at = 0; (at = copy.indexOf('PK\x01\x02', at + 1, 'latin1')) > 0; ) copy.writeUInt32LE(value, at + offset);
      return copy;
    };
    const beside = workbook([...Array(1_100).fill(['a', 1]), ['b', 2, 'note']]);
    for (const [name, file, message, options] of [
      ['a.xlsx', book.subarray(0, -30), 'is damaged'],
      ['a.zip', withField(zip({ 'a.csv': 'n\n1\n' }), 16, 7), 'the checksum of a.csv is wrong'],
      ['a.xlsx', withField(book, 24, 4e9), 'when unpacked, and the limit is 256'],
      ['a.zip', withField(zip({ 'a.csv': 'n\n'.repeat(1e5) }), 24, 10), 'is damaged'],
      ['a.xlsx', beside, 'cell C1101: it is beside the table'],
      ['a.zip', tables, 'has different tables: a.csv, b.json'],
      ['a.zip', tables, 'has no file c.csv, only a.csv, b.json', "member = 'c.csv'"],
      ['a.csv', zip({ 'a.csv': 'n\n1\n', 'b.csv': 'n\n2\n' }), 'its name must end with .zip'],
      ['a.zip', zip({ 'a.parquet': 'PAR1\x15\x04\x15\x10' }), 'a Parquet file'],
      ['a.xlsx', book, 'a workbook has no "delimiter"', "delim = ';'"],
      ['a.csv', 'n\n1\n', '"sheet" is for files that are named .xlsx', "sheet = 'a'"],
    ] as const)
      await expect(read({ [name]: file }, options), message).rejects.toThrow(message);
  });
});

test('a file on the web gets a command that fetches it', async () => {
  await expect(ask("from 'https://example.org/a/b.csv?x=1&y=2'")).rejects.toThrow(
    "curl -fL -o b.csv 'https://example.org/a/b.csv?x=1&y=2' && feitian fs put b.csv /",
  );
});
