import { describe, expect, test } from 'vitest';
import { seededRandom } from '../../../helpers/seeded-random.ts';
import { RUN_SEED, seeds } from '../../../helpers/seeds.ts';
import { lacksOpenpyxl, workbook, writeWorkbook, zip } from '../../../helpers/workbooks.ts';
import { fileQueries } from './file-queries.ts';

const { saved, ask, read } = fileQueries();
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
    expect((await read({ 'a.xlsx': zip({ 'xl/worksheets/sheet1.xml': sheet }, { like }) })).rows).toEqual([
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
      'c.csv': 'Title\n\ncity|n\nGießen|3',
      '__MACOSX/._a.csv': '\0',
      'README.md': '# Cities',
    });
    const { rows, notes } = await read({ 'a.csv': 'n\tcity\n0\tAu\n', 'b.zip': archive });
    expect(rows).toEqual(['0|Au', '1|Ulm', '2|Köln', '3|Gießen']);
    expect(notes).toMatch(/are not read: README\.md$/m);
    expect((await read({ 'b.zip': archive }, "member = 'b.*'")).rows).toEqual(['2|Köln']);
    expect((await read({ 'b.zip': zip({ 'a.json': '[{"n":\n1}]', 'b.jsonl': '{"n":2}' }) })).rows).toEqual(['1', '2']);
  });

  test.each([
    ['cp932', ['東京売上.csv', '大阪売上表.csv', 'データ/表.csv']],
    ['gbk', ['北京销售.csv', '上海/销售表.csv']],
    ['utf-8', ['Köln.csv', '東京.csv']],
    ['cp437', ['Köln.csv', 'Gießen/Grüße.csv']],
  ])('names in %s without a flag find their files', async (nameEncoding, names) => {
    const archive = zip(Object.fromEntries(names.map((name, i) => [name, `n\n${i}\n`])), { nameEncoding });
    expect(await read({ 'a.zip': archive })).toMatchObject({ rows: names.map((_, i) => `${i}`), notes: '' });
    const encoding = { cp932: 'shift_jis', gbk: 'gbk' }[nameEncoding];
    const options = `member = '${names[1]}'${encoding ? `, encoding = '${encoding}'` : ''}`;
    expect((await read({ 'a.zip': archive }, options)).rows).toEqual(['1']);
  });

  test('entries such as / and ../a.csv are names like others', async () => {
    const archive = zip({ '/': '', '/a.csv': 'n\n1\n', '../b.csv': 'n\n2\n', 'in\\c.csv': 'n\n3\n' });
    expect(await read({ 'a.zip': archive })).toMatchObject({ rows: ['1', '2', '3'], notes: '' });
  });

  test('hidden files and links are named, also for a pattern, in a zip file with another name, and if nothing else is left', async () => {
    const files = { 'a.csv': 'n\n1\n', '.old/b.csv': 'n\n2\n', 'c.csv': 'a.csv' };
    const archive = zip(files, { links: ['c.csv'] });
    const named = { rows: ['1'], notes: expect.stringContaining('are not read: .old/b.csv, c.csv; to choose') };
    expect(await read({ 'a.zip': archive })).toMatchObject(named);
    expect(await read({ 'a.zip': archive }, "member = '*.csv'")).toMatchObject(named);
    expect(await read({ 'a.csv': archive })).toMatchObject(named);
    expect(await read({ 'a.zip': archive }, "member = '.old/b.csv'")).toMatchObject({ rows: ['2'], notes: '' });
    expect((await read({ 'a.zip': zip({ '.b.csv': 'n\n2\n' }) })).notes).toContain('are not read: .b.csv');
  });

  test('zip files with the same other files share a note', async () => {
    const archive = zip({ 'a.csv': 'n\n1\n', 'README.md': '' });
    const { notes } = await read({ 'a.zip': archive, 'b.zip': archive, 'c.zip': archive });
    expect(notes).toMatch(/^\S+a\.zip has other files, which are not read: README\.md \(likewise in 2 other files\)$/);
  });

  test('files with unrelated columns get a warning', async () => {
    const archive = zip({ 'movies.csv': 'id,title\n1,Up\n', 'ratings.csv': 'user,id,stars\n7,1,5\n' });
    expect((await read({ 'a.zip': archive })).notes).toMatch(
      /title, user, stars: found in only some of the files.*ratings\.csv has no title/,
    );
  });

  test('what cannot be read whole is refused with its cause', async () => {
    const [book, tables] = [workbook(CITIES), zip({ 'a.csv': 'n\n1\n', 'b.json': '{"n":1}' })];
    const withField = (file: Buffer, offset: number, value: number): Buffer => {
      const copy = Buffer.from(file);
      for (let at = 0; (at = copy.indexOf('PK\x01\x02', at + 1, 'latin1')) > 0; ) copy.writeUInt32LE(value, at + offset);
      return copy;
    };
    const withCount = (file: Buffer, count: number): Buffer => {
      for (const back of [14, 12]) file.writeUInt16LE(count, file.length - back);
      return file;
    };
    const beside = workbook([...Array(1_100).fill(['a', 1]), ['b', 2, 'note']]);
    for (const [name, file, message, options] of [
      ['a.xlsx', book.subarray(0, -30), 'is damaged'],
      ['a.zip', withField(zip({ 'a.csv': 'n\n1\n' }), 16, 7), 'the checksum of a.csv is wrong'],
      ['a.xlsx', withField(book, 24, 4e9), 'when unpacked, and the limit is 256'],
      ['a.zip', withField(zip({ 'a.csv': 'n\n'.repeat(1e5) }), 24, 10), 'is damaged'],
      ['a.xlsx', beside, 'cell C1101: it is beside the table'],
      ['a.zip', withCount(zip({ 'a.csv': 'n\n1\n', 'b.csv': 'n\n2\n' }), 1), 'has more files than the 1 that it declares'],
      ['a.zip', tables, 'has different tables: a.csv, b.json'],
      ['a.zip', tables, 'has no file c.csv, only a.csv, b.json', "member = 'c.csv'"],
      ['a.csv', zip({ 'a.csv': 'n\n1\n', 'b.csv': 'n\n2\n' }), 'its name must end with .zip'],
      ['a.zip', zip({ 'a.parquet': 'PAR1\x15\x04\x15\x10' }), 'a Parquet file'],
      ['a.xlsx', book, 'a workbook has no "delimiter"', "delim = ';'"],
      ['a.csv', 'n\n1\n', '"sheet" is for files that are named .xlsx', "sheet = 'a'"],
    ] as const)
      await expect(read({ [name]: file }, options), message).rejects.toThrow(message);
    const formats = { 'a.zip': zip({ 'a.csv': 'n\n1\n' }), 'b.zip': zip({ 'b.json': '{"n":2}' }) };
    await expect(read(formats)).rejects.toThrow('have different formats');
  });
});

test('a file on the web gets a command that fetches it', async () => {
  await expect(ask("from 'https://example.org/a/b.csv?x=1&y=2'")).rejects.toThrow(
    "curl -fL -o b.csv 'https://example.org/a/b.csv?x=1&y=2' && feitian fs put b.csv /",
  );
});
