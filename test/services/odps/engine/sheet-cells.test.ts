import { describe, expect, test } from 'vitest';
import { seededRandom } from '../../../helpers/seeded-random.ts';
import { RUN_SEED, seeds } from '../../../helpers/seeds.ts';
import { lacksOpenpyxl, workbook, writeWorkbook, zip } from '../../../helpers/workbooks.ts';
import { fileQueries } from './file-queries.ts';

const { saved, ask, read } = fileQueries();

const readRows = (rows: unknown[][], options = '', more: object = {}) => read({ 'a.xlsx': workbook(rows, more) }, options);
const date = (value: string, format = 'mmm-yy') => ({ kind: 'date', value, format });
const column = (...cells: unknown[]): unknown[][] => [['sku', 'price'], ...cells.map((cell, i) => [`s${i}`, cell])];
const valuesOf = ({ rows }: { rows: string[] }): string[] => rows.map((row) => row.split('|')[1]!);

describe.skipIf(lacksOpenpyxl())('a number cell stays a number', () => {
  test.each([
    ['beside text with a decimal comma', [1.234, '12,5', 2.125], '', ['1.234', '12.5', '2.125']],
    ['beside text with thousands', [1.234, '1.234,5', 1e-7], '', ['1.234', '1234.5', '1e-7']],
    ['if dots separate thousands in text', [1.234, '1.234', 2.5], "thousands = '.'", ['1.234', '1234', '2.5']],
    ['if text has decimal commas', [1.5, 2.25], "decimal_separator = ','", ['1.5', '2.25']],
    ['in a column that has a type', [1.234, '12,5'], "types = {'price': 'decimal(9,3)'}", ['1.234', '12.500']],
    ['beside a very large one', [0.5, 0.25, 2e15], '', ['0.5', '0.25', '2000000000000000']],
  ])('%s', async (_, cells, options, values) => {
    const found = await readRows(column(...cells), options);
    expect(valuesOf(found)).toEqual(values);
    expect(found.columns[1]).toMatch(/DOUBLE|DECIMAL/);
  });

  test('beside a column with decimal commas', async () => {
    const rows = [
      ['weight', 'price'],
      [1.234, '12,5'],
      [2.125, '3,5'],
    ];
    expect((await readRows(rows)).columns[0]).toBe('weight DECIMAL(18,3)');
  });

  test('when it is copied into a table', async () => {
    await ask('create table prices (sku text, price decimal(9,3))');
    await ask(`copy prices from ${await saved({ 'a.xlsx': workbook(column(1.234, '12,5')) })}`);
    expect(valuesOf(await ask('from prices order by sku'))).toEqual(['1.234', '12.500']);
  });

  test('and text that may have thousands is not guessed in silence', async () => {
    expect((await readRows(column(1.5, '1.234'))).notes).toMatch(/^price: read with a decimal point.* read_xlsx\(/);
    expect((await readRows(column(1.234, '1,234'))).notes).toMatch(/^price: text, because "1,234" .* can be 1\.234 or 1234/);
    expect((await readRows(column(1.234, '1.234,5', 'x'))).notes).toMatch(/to compare it, write read_xlsx\('…', decimal_separator/);
  });

  test('and columns that one placeholder makes text share a warning', async () => {
    const { notes } = await readRows([
      ['land', 'a', 'b', 'c'],
      ['x', '…', 1, 2],
      ['y', 3, '…', 4],
      ['z', 5, 6, '…'],
    ]);
    expect(notes).toMatch(
      /^a, b, c: text, because "…" in \S+ row 2 is none of its numbers; to compare them, write nullif\(a, '…'\)::double$/,
    );
  });
});

test.skipIf(lacksOpenpyxl())('columns that a header further down makes text share a warning', async () => {
  const rows = [['People'], [], [null, 2023, null, 2024], ['region', 'men', 'women', 'boys', 'girls']];
  const { notes } = await readRows([...rows, ...['a', 'b', 'c'].map((name, i) => [name, i, 7, 8, 9])]);
  expect(notes).toContain('header');
  expect(notes.match(/text, because/g)).toHaveLength(1);
});

test.skipIf(lacksOpenpyxl())('a negative duration is written like a positive one', async () => {
  const cells = [0.0625, -0.0625, -1.25, -1e-17].map((value) => ({ value, format: '[h]:mm' }));
  expect(valuesOf(await readRows(column(...cells)))).toEqual(['01:30:00', '-01:30:00', '-30:00:00', '00:00:00']);
  const times = [-0.0625, -1.25].map((value) => ({ value, format: 'h:mm' }));
  expect(valuesOf(await readRows(column(...times)))).toEqual(['-01:30:00', '-30:00:00']);
});

describe.skipIf(lacksOpenpyxl())('date cells', () => {
  const noon = { kind: 'datetime', value: '2024-03-04T12:00:00', format: 'yyyy-mm-dd hh:mm' };

  test('with and without a time are one type, also beside dates in text', async () => {
    const mixed = await readRows(column(date('2024-01-02'), noon));
    expect(valuesOf(mixed)).toEqual(['2024-01-02 00:00:00', '2024-03-04 12:00:00']);
    const withText = column(date('2024-01-02'), noon, '05.06.2024');
    expect((await readRows(withText)).notes).toContain("write read_xlsx('…', dateformat");
    expect(valuesOf(await readRows(withText, "dateformat = '%d.%m.%Y'"))).toEqual([...valuesOf(mixed), '2024-06-05 00:00:00']);
  });
});

describe.skipIf(lacksOpenpyxl())('a header', () => {
  const BODY = [
    ['Rent', 100, 100],
    ['Power', 20, 30],
  ];

  test.each([
    ['of dates', [['account', date('2024-01-01'), date('2024-02-01')]], ['account', '2024-01-01', '2024-02-01']],
    [
      'of dates below a title',
      [['Budget', 'draft'], [], ['account', date('2024-01-01'), date('2024-02-01')]],
      ['account', '2024-01-01', '2024-02-01'],
    ],
    ['of years', [[null, 2023, 2024]], ['column0', '2023', '2024']],
    ['of digits in text cells', [['Posten', '10', '20']], ['Posten', '10', '20']],
  ])('%s is found', async (_, above, names) => {
    const { columns, rows } = await readRows([...above, ...BODY]);
    expect(columns).toEqual(names.map((name, i) => `${name} ${i === 0 ? 'VARCHAR' : 'BIGINT'}`));
    expect(rows).toEqual(['Rent|100|100', 'Power|20|30']);
  });

  test('of other numbers gets a warning, and a first row like the others gets none', async () => {
    expect((await readRows([['size', 10, 20], ...BODY])).notes).toContain('nothing shows that the first row');
    expect(await readRows([['Water', 10, 20], ...BODY])).toMatchObject({ rows: { length: 3 }, notes: '' });
  });

  test('of years is a guess with a warning, unless a name or an option decides', async () => {
    const rows = [['Ulm', 2010, 2020], ...BODY];
    expect((await readRows(rows)).notes).toMatch(/taken for a header.* write read_xlsx\('…', header = false\)/);
    expect(await readRows(rows, 'header = false')).toMatchObject({ rows: { length: 3 }, notes: '' });
    expect(await readRows(rows, 'header = true')).toMatchObject({ rows: { length: 2 }, notes: '' });
    expect(await readRows([['city', 2010, 2020], ...BODY])).toMatchObject({ rows: { length: 2 }, notes: '' });
  });

  test('is not a row of years above other years', async () => {
    const rows = [
      ['Ulm', 2010, 2020],
      ['Bern', 1999, 2004],
      ['Rome', 800, 77],
    ];
    expect(await readRows(rows)).toMatchObject({ rows: { length: 3 }, notes: '' });
  });

  test('of two rows is not repeated by a footnote, and gets advice for read_xlsx', async () => {
    const header = [
      ['Region', '2023', null, '2024', null],
      [null, 'm', 'f', 'm', 'f'],
    ];
    const { notes } = await readRows([...header, ['North', 1, 2, 3, 4], ['South', 5, 6, 7, 8], [], ['Source: office']]);
    expect(notes).not.toContain('second header');
    expect(notes).toContain("write read_xlsx('…', header_rows = …)");
  });

  test('that the workbook marks needs no other evidence', async () => {
    const rows = [
      ['Baum', 'Farbe'],
      ['Linde', 'grün'],
    ];
    expect(await readRows(rows, '', { tables: [{ displayName: 'Trees', ref: 'A1:B2' }] })).toMatchObject({
      rows: ['Linde|grün'],
      notes: '',
    });
  });
});

describe.skipIf(lacksOpenpyxl())('marked tables', () => {
  const SALES = [
    ['city', 'n'],
    ['Ulm', 10],
    ['Bern', 20],
    ['Total', '=SUBTOTAL(109,B2:B3)'],
  ];
  const north = { displayName: 'North', ref: 'A1:B4', totalsRowCount: 1 };

  test('lose their totals row, and keep rows below it', async () => {
    const { rows, notes } = await readRows([...SALES, ['Lyon', 5]], '', { tables: [north] });
    expect(rows).toEqual(['Ulm|10', 'Bern|20', 'Lyon|5']);
    expect(notes).toMatch(/^\S+ sheet "data": the totals row of "North" is left out$/);
  });

  test.each([
    ['above', [['Sales'], [], [null, 'city', 'n']], 'B3:C5'],
    ['beside', [['Sales', 'city', 'n']], 'B1:C3'],
  ])('get no column from a title on the left, %s the header', async (_, top, ref) => {
    const readBelow = (first: unknown) =>
      readRows([...top, [first, 'Ulm', 10], [null, 'Bern', 20]], '', { tables: [{ displayName: 'T', ref }] });
    const { columns, rows, notes } = await readBelow(null);
    expect({ columns, rows }).toEqual({ columns: ['city VARCHAR', 'n BIGINT'], rows: ['Ulm|10', 'Bern|20'] });
    expect(notes).toMatch(/^\S+ sheet "data": the title in A1 is left out$/);
    expect((await readBelow('new')).rows[0]).toBe('new|Ulm|10');
  });

  test('with equal columns are one table, and others get a warning', async () => {
    const tables = [north, { displayName: 'South', ref: 'A6:B7' }];
    const same = await readRows([...SALES, [], ['city', 'n'], ['Rome', 5]], '', { tables });
    expect(same.rows).toEqual(['Ulm|10', 'Bern|20', 'Rome|5']);
    const others = await readRows([...SALES, [], ['boss', 'age'], ['Ann', 50]], '', { tables });
    expect(others.notes).toContain(`has the tables "North", "South", which are read as one; write read_xlsx('…', table = '…')`);
  });

  test('are found by name on any sheet, and a mistake lists them', async () => {
    const tables = [
      { ...north, sheet: 'hidden sales' },
      { displayName: 'Bare', ref: 'A1:B1', headerRowCount: 0, sheet: 'other' },
    ];
    const path = await saved({ 'a.xlsx': writeWorkbook({ sheets: { other: [[1, 2]], 'hidden sales': SALES }, tables }) });
    const readWith = (options: string) => ask(`select '飞天😀' as a, * from read_xlsx(${path}, ${options})`);
    expect((await readWith("table = 'north'")).rows).toEqual(['飞天😀|Ulm|10', '飞天😀|Bern|20']);
    expect((await readWith("TABLE := 'Bare'")).columns).toEqual(['a VARCHAR', 'Column1 BIGINT', 'Column2 BIGINT']);
    await expect(readWith("table = 'x'")).rejects.toThrow('has no table "x", only "Bare", "North"');
    await expect(readWith("table = 'North', sheet = 'other'")).rejects.toThrow('sheet "other" has no table "North"');
  });
});

describe.skipIf(lacksOpenpyxl())('range, table and header rows', () => {
  test('give the table that was put somewhere on a generated sheet, whatever is around it', async () => {
    const random = seededRandom(RUN_SEED);
    const letter = (index: number): string => String.fromCharCode(65 + index);
    for (let round = 0; round < seeds(32, 4); round++) {
      const isMarked = round % 2 === 0;
      const years = Array.from({ length: 1 + random.int(3) }, (_, i) => 2020 + i);
      const names = ['region', ...years.flatMap((year) => [`${year} men`, `${year} women`])];
      const header = isMarked
        ? [names]
        : [
            ['region', ...years.flatMap((year) => [year, null])],
            [null, ...years.flatMap(() => ['men', 'women'])],
          ];
      const values = Array.from({ length: 1 + random.int(round % 4 < 2 ? 5 : 1_500) }, () =>
        names.slice(1).map(() => random.int(9e6) / 1_000),
      );
      const typed = (value: number): string => value.toLocaleString('de', { minimumFractionDigits: 4 });
      const body = values.map((row, i) => [`r${i}`, ...row.map((value) => (random.int(4) === 0 ? typed(value) : value))]);
      const table = [...header, ...body, ...(isMarked ? [['Total', '=1']] : [])];

      const top = random.int(4);
      const left = random.int(3);
      const noise = (length: number): unknown[] => Array.from({ length }, () => [null, 'note', 7, '=A1'][random.int(4)]);
      const padded = (row: unknown[]): unknown[] => [...noise(left), ...names.map((_, i) => row[i] ?? null), ...noise(2)];
      const rows = [...Array.from({ length: top }, () => noise(8)), ...table.map(padded), noise(8)];
      const ref = `${letter(left)}${top + 1}:${letter(left + names.length - 1)}${top + table.length}`;
      const path = await saved({ 'a.xlsx': workbook(rows, isMarked ? { tables: [{ displayName: 'T', ref, totalsRowCount: 1 }] } : {}) });
      const options = isMarked ? "table = 'T'" : `range = '${ref}', header_rows = 2`;
      // Adding 0 asks for numbers, also of a column that happens to have only text.
      const selected = names.slice(1).map((name) => `"${name}" + 0`);
      const found = await ask(`select ${selected} from read_xlsx(${path}, ${options})`);
      expect(
        found.rows.map((row) => row.split('|').map(Number)),
        `round ${round}`,
      ).toEqual(values);
    }
  }, 300_000);

  test('may be open, and an empty range gets a warning', async () => {
    const rows = [['Title'], ['a', 'id', 'n'], ['b', 1, 2], ['c', 3, 4]];
    expect((await readRows(rows, "range = 'B2:C'")).rows).toEqual(['1|2', '3|4']);
    expect((await readRows(rows, "range = '$3:$3', header = false")).rows).toEqual(['b|1|2']);
    expect((await readRows(rows, "range = 'F1:G9'")).notes).toContain('has no values in F1:G9');
  });

  test('are refused where they cannot be honoured', async () => {
    const book = { 'a.xlsx': workbook(column(1)) };
    for (const [files, options, message] of [
      [book, "range = 'data!A1:B2'", 'must be cells such as'],
      [book, "range = 'B2:A1'", 'must be cells such as'],
      [book, "table = 'a', range = 'A1:B2'", 'has its own range'],
      [book, "table = 'a'", 'has no table "a", nor any other'],
      [book, 'header_rows = 2, header = false', 'needs a header'],
      [book, 'header_rows = 0', 'from 1 to 10'],
      [book, 'header_rows = 3', 'has no header of 3 rows'],
      [{ ...book, 'b.csv': 'n\n1\n' }, "range = 'A1:B2'", '"range" is for workbooks'],
      [{ 'b.csv': 'n\n1\n' }, "table = 'a'", '"table" is for workbooks'],
    ] as const)
      await expect(read(files, options), options).rejects.toThrow(message);
  });
});

describe.skipIf(lacksOpenpyxl())('the markup of other writers', () => {
  const text = (value: string): string => `<c t="inlineStr"><is><t>${value}</t></is></c>`;
  const sheetOf = (...cells: string[]): string =>
    `<worksheet xmlns:x="http://schemas.openxmlformats.org/spreadsheetml/2006/main" mc:Ignorable="own"><sheetData>${[text('name'), ...cells].map((cell) => `<row>${cell}</row>`).join('')}</sheetData></worksheet>`;
  const readParts = (sheet: string | Buffer, styles = '') => {
    const parts = { 'xl/worksheets/sheet1.xml': sheet, 'xl/styles.xml': `<styleSheet>${styles}</styleSheet>` };
    return read({ 'a.xlsx': zip(parts, { like: workbook([[1]]) }) });
  };
  const alternatives = (requires: string, choice: string, fallback: string): string =>
    `<mc:AlternateContent><mc:Choice Requires="${requires}">${choice}</mc:Choice><mc:Fallback>${fallback}</mc:Fallback></mc:AlternateContent>`;

  test('built-in formats are dates or times, whatever the language', async () => {
    const cases = [
      [56, 46_026, '2026-01-04'],
      [56, 0.5, '12:00:00'],
      [52, 0.25, '06:00:00'],
      [34, 46_026.5, '2026-01-04 12:00:00'],
      [71, 46_026, '2026-01-04'],
    ];
    const cells = cases.map(([, value], i) => `<c s="${i}"><v>${value}</v></c>`);
    const styles = `<cellXfs>${cases.map(([id]) => `<xf numFmtId="${id}"/>`).join('')}</cellXfs>`;
    expect((await readParts(sheetOf(...cells), styles)).rows).toEqual(cases.map(([, , shown]) => shown));
  });

  test('one of several alternatives counts, and no foreign element', async () => {
    const styles = `<cellXfs>${alternatives('own', '<xf numFmtId="0"/>', '<xf numFmtId="0"/>')}<xf numFmtId="14"/></cellXfs>`;
    const sheet = sheetOf(
      '<c s="1"><v>46026</v></c>',
      alternatives('own', text('no'), alternatives('x', text('a'), text('no'))),
      '<c><v>1</v><own:v>2</own:v><extLst><ext><v>3</v></ext></extLst></c>',
    );
    expect((await readParts(sheet, styles)).rows).toEqual(['2026-01-04', 'a', '1']);
  });

  test('a sheet may be UTF-16 with its mark, but in no other encoding', async () => {
    const sheet = Buffer.from(`\ufeff${sheetOf(text('Köln 飞天'))}`, 'utf16le');
    for (const bytes of [sheet, Buffer.from(sheet).swap16()]) expect((await readParts(bytes)).rows).toEqual(['Köln 飞天']);
    for (const bytes of [Buffer.from(sheetOf(text('Köln')), 'latin1'), Buffer.from(sheetOf(text('Ulm')), 'utf16le')])
      await expect(readParts(bytes)).rejects.toThrow('is neither UTF-8 nor UTF-16');
  });

  test('a formula needs a result, which may be an empty text', async () => {
    await expect(readParts(sheetOf('<c t="str"><f>1+1</f></c>'))).rejects.toThrow('cell A2: its formula has no stored result');
    expect((await readParts(sheetOf('<c t="str"><f>""</f><v></v></c>', text('a')))).rows).toEqual(['a']);
  });

  test('formulas that all have the result 0 get a warning', async () => {
    const formula = (result: number): string => `<c><f>B1</f><v>${result}</v></c>`;
    expect((await readParts(sheetOf(formula(0), formula(0)))).notes).toContain('may never have been calculated');
    expect((await readParts(sheetOf(formula(0), formula(2)))).notes).toBe('');
  });

  test('padded codes keep their zeros, and quantities stay numbers', async () => {
    const formats = {
      '000\\.000\\-00': '000.123-45',
      '"ID-"000000': 'ID-012345',
      '0#" "##" "##': '01 23 45',
      '[<=99999]000000;00000\\-0000': '012345',
      '000000.0': '12345',
      '000000" kg"': '12345',
      '"$"000000': '12345',
    };
    const cells = Object.keys(formats).map((format) => ({ value: 12_345, format }));
    expect(valuesOf(await readRows(column(...cells)))).toEqual(Object.values(formats));
  });
});
