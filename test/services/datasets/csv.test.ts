import { describe, expect, test } from 'vitest';
import { columnsOf, readingOf } from './table-files.ts';

const header = async (text: string, query = ''): Promise<boolean> => (await readingOf([text], { query })).forms![0]!.header;

describe('a first row is a header', () => {
  test.each([
    ['if numbers are below text', 'x,y\nAnna,3\nPaul,4\n', ''],
    ['if numbers and a missing value are below text', 'Filiale,Umsatz\nNord,120\nSüd,unknown\nOst,80\n', ''],
    ['if the query names it', 'Fahrer\nAnna\nPaul\n', 'fahrer'],
    ['if it has a word that names columns', 'Name;Wohnort\nAnna;Ulm\n', ''],
    ['if it has a name as programs write it', 'cust_ref,shipTo\nAnna,Ulm\n', ''],
    ['if all other values have digits', `Wohnung\n${Array.from({ length: 12 }, (_, i) => `Hauptweg ${i}`).join('\n')}\n`, ''],
    ['if all other values repeat', `Farbe\n${'rot\nblau\ngrün\n'.repeat(5)}`, ''],
    ['of years', 'country,2023,2024\nChad,5.1,6\nPeru,7,8.2\n', ''],
  ])('%s', async (_, text, query) => expect(await header(text, query)).toBe(true));

  test('if several files begin with it', async () => {
    const { forms, notes } = await readingOf(['Ort,Baum\nUlm,Linde\n', 'Ort,Baum\nBonn,Eiche\n']);
    expect([forms, notes]).toEqual([[expect.objectContaining({ header: true })], undefined]);
  });

  test.each([
    ['names', 'Anna\nPaul\nDora\n'],
    ['names and a gap', 'Anna,\nBert,\nCarla,0301234\nDora,\n'],
    ['numbers', '1,2\n3,4\n'],
    ['a number beside a missing value', '7,Ann,unbekannt\n8,Bob,3\n'],
    ['a day', '2024-01-01,x,#N/A\n2024-01-02,x,3\n'],
    ['a code above one number', 'B12,Berlin\n13,Paris\n'],
    ['a missing value above numbers', 'Anna,n/a\nPaul,3\nDora,4\n'],
  ])('not without such a sign: %s', async (_, text) => {
    const { forms, columns } = await readingOf([text]);
    expect([forms![0]!.header, columns[0]!.name]).toEqual([false, 'column0']);
  });

  test('or not, and then the job says what it took, unless it was told', async () => {
    expect((await readingOf(['Anna\nPaul\n'])).notes).toEqual([
      expect.stringMatching(/first row of \/in\/0 is a header, so it is data.*"header": true/),
    ]);
    expect((await readingOf(['Anna\nPaul\n'], { header: false })).notes).toBeUndefined();
    expect((await readingOf(['Anna\nPaul\n'], { header: true })).columns).toMatchObject([{ name: 'Anna' }]);
  });
});

describe('the table', () => {
  test.each<[string, string, string[]]>([
    ['commas', 'id,city\n1,Ulm\n', ['id BIGINT', 'city VARCHAR']],
    ['semicolons beside decimal commas', '1,5;2,5;3,5\n4,5;5,5;6,5\n', ['column0 VARCHAR', 'column1 VARCHAR', 'column2 VARCHAR']],
    ['semicolons, with a list in each row', 'id;tags\n1;a,b\n2;c,d\n', ['id BIGINT', 'tags VARCHAR']],
    ['tabs', 'id\tcity\n1\tUlm, Bonn\n', ['id BIGINT', 'city VARCHAR']],
    ['nothing', 'comment\nvery nice\n"good, but late"\nthanks; bye\n', ['comment VARCHAR']],
    ['nothing, though one row has a semicolon', 'street\nMain Street 5\nHill Road 7; back door\nPark Lane 1\n', ['street VARCHAR']],
    ['a line for Excel', 'sep=|\r\nid|city\r\n1|Ulm\r\n', ['id BIGINT', 'city VARCHAR']],
    ['commas and spaces', 'id, city, n\n1, Ulm, 2.5\n2, "Bonn, West", 10.5\n', ['id BIGINT', 'city VARCHAR', 'n DECIMAL(18,1)']],
  ])('has cells that are separated by %s', async (_, text, columns) => expect(await columnsOf([text])).toEqual(columns));

  test('begins below a title', async () => {
    const table = 'id,city,n\n1,Ulm,2\n2,Bonn,3\n';
    expect((await readingOf([`Sales 2024\n${table}`])).notes).toEqual(['what stands above the table in /in/0 is left out']);
    for (const title of ['Sales 2024\n\n', '"Sales, of all shops",,\n,,\n', 'Bern; Ulm\n', ' \t \n'])
      expect((await readingOf([title + table])).columns.map(({ name }) => name)).toEqual(['id', 'city', 'n']);
  });

  test.each([
    ['above only text', 'Observers,\ngauge,keeper\nnorth,Ann\nsouth,Bob\n', 1, 'gauge keeper'],
    ['of two lines', 'Observers,\nNorth,\ngauge,keeper\nnorth,Ann\nsouth,Bob\n', 2, 'gauge keeper'],
    ['that has the name of a column', 'Year,2026\ngauge,level\n7,1.5\n12,2.5\n', 1, 'gauge level'],
    ['as wide as the table', 'Survey,printed,2026-01-05\ngauge,seen,level\nA,2026-01-01,3\nB,2026-01-02,4\n', 1, 'gauge seen level'],
    ['of two such rows', 'Survey,2026\n\nPrinted,2026-01-05\ngauge,level\nA,3\nB,4\n', 2, 'gauge level'],
  ])('may begin below a title %s, which is a warning until an option says so', async (_, text, titleRows, names) => {
    for (const options of [{}, { header: true }])
      expect((await readingOf([text], options)).notes).toContainEqual(
        expect.stringMatching(`may have ${titleRows} rows? of a title.*"titleRows"`),
      );
    const { columns, notes, forms } = await readingOf([text], { titleRows });
    expect([columns.map(({ name }) => name).join(' '), notes]).toEqual([names, undefined]);
    expect(text.slice(forms![0]!.skip)).toMatch(/^gauge/);
  });

  test('has no title in a header with an empty first cell, and none that is the whole file', async () => {
    expect((await readingOf([',keeper\nnorth,Ann\nsouth,Bob\n'], { header: true })).notes).toBeUndefined();
    await expect(readingOf(['id,n\n1,2\n'], { titleRows: 2 })).rejects.toThrow('/in/0 has no header below its 2 title rows');
  });

  const BOOKINGS = 'Buchungstag;Gegenkonto;Zweck;Umsatz\n01.02.2026;Stadtwerke;Strom;-1.234,50\n02.02.2026;Verlag;Honorar;80,00\n';
  test.each([
    ['a title with a comma', 'Sales, March 2026\nid,city,n\n1,Ulm,2\n2,Bonn,3\n', 'id city n'],
    ['such a title that is as wide as the table', 'Sales report, March 2026\ncity,amount\nUlm,10.5\nRome,2.5\n', 'city amount'],
    ['such a title that is wider', 'Sales, March 2026, all regions\ncity,amount\nUlm,10.5\nRome,2.5\n', 'city amount'],
    [
      'a summary of balances',
      'Description,,Summary\nOpening balance,,"1,000.00"\nClosing balance,,990.00\n\nDate,Description,Amount,Balance\n01/02/2026,Tea,-10.00,990.00\n',
      'Date Description',
    ],
    ['such a title, and has only text', 'Staff, all sites\nname,city,phone\nAnn,Ulm,none\n', 'name city phone'],
    ['the lines about an account', `Konto:;DE02 1203\nZeitraum:;Februar\nSaldo:;1.000,00 EUR\n\n${BOOKINGS}`, 'Buchungstag'],
    ['more such lines than it has rows', `Name;Ann Lee\nVon;01.02.2026\nBis;28.02.2026\nSaldo;5,00\nArt;Giro\n${BOOKINGS}`, 'Buchungstag'],
    ['such lines as a spreadsheet saves them', `Umsätze;;;\nKonto;DE02 1203;;\nSaldo;5,00;EUR;\n;;;\n${BOOKINGS}`, 'Buchungstag'],
  ])('begins below %s, and says so', async (_, text, names) => {
    const { columns, notes } = await readingOf([text]);
    expect(columns.map(({ name }) => name).join(' ')).toMatch(new RegExp(`^${names}`));
    expect(notes![0]).toMatch(/^what stands above the table in \/in\/0 is left out(, up to [2-5] lines; .*)?$/);
  });

  test.each([
    ['a header that lacks a name', 'name,city\nAnn,Ulm,customer\nBob,Bonn,7\nEve,Rome,8\n'],
    ['a small table above a wider one', 'Filiale,Umsatz\nNord,5\nOst,7\n\nid,city,n\n1,Ulm,2\n2,Bonn,3\n3,Rome,4\n'],
    ['a header with spaces that lacks a name', 'Artikel, Preis\nSchraube,tbd,x\nMutter,5,y\nNiet,6,z\n'],
    ['a short first row', '7,Ann\nBob,Ulm,none given\n8,Bonn,3\n9,Rome,4\n'],
  ])('does not take %s for a title', (_, text) => expect(readingOf([text])).rejects.toThrow(/row 1: it has 2 cells/));

  test.each(['Ann,5,\nBob,7,\nCy,open,note\nDi,8,1\nEd,9,2\n', 'product,Q1 2024,\napple,5,\npear,tbd,ask\nkiwi,8,\nmango,9,\n'])(
    'keeps first rows that have empty cells: %j',
    async (text) => expect((await readingOf([text])).forms![0]!.skip).toBe(0),
  );

  test('has one column for each name, in all files', async () => {
    expect(await columnsOf(['id,City\n1,Ulm\n', 'city;zip;id\nBonn;07;2.5\n'])).toEqual([
      'id DECIMAL(18,1)',
      'City VARCHAR',
      'zip VARCHAR',
    ]);
    expect(await columnsOf(['a,a,,A\n1,2,3,4\n'])).toEqual(['a BIGINT', 'a_1 BIGINT', 'column2 BIGINT', 'A_2 BIGINT']);
  });

  test('reads parts of a cut file with the header of the first one', async () => {
    const { columns, forms, notes } = await readingOf(['id,city\n1,Ulm\n', '2,Bonn\n3,Rome\n', '']);
    expect(columns).toMatchObject([{ name: 'id', type: 'BIGINT' }, { name: 'city' }]);
    expect([forms!.map(({ header }) => header), notes]).toEqual([[true, false], [expect.stringMatching(/\/in\/1 has no header.*\/in\/0/)]]);
    await expect(readingOf(['id,city\n1,Ulm\n', '2,Bonn,x\n3,Rome,y\n'])).rejects.toThrow(
      /\/in\/1 has no header, and \/in\/0 has one with other columns/,
    );
  });

  const MILK = 'id,l\n1,2.5\n';
  test.each(['pickup,litres,fat\n', 'pickup;litres', 'pickup\n', 'id,litres,fat\n', 'Bob,land\n'])(
    'takes nothing from the lone header %j, and says that it is left out',
    async (text) => {
      for (const texts of [
        [text, MILK],
        [MILK, '2,3.5\n', text],
      ]) {
        const { columns, forms, formOf, notes } = await readingOf(texts);
        const at = texts.indexOf(text);
        expect(columns).toEqual((await readingOf([MILK])).columns);
        expect(forms![formOf![at]!]).toMatchObject({ header: true, columns: [] });
        expect(notes).toContainEqual(expect.stringContaining(`the only row of /in/${at} looks like a header`));
      }
    },
  );

  test('has no note on a lone header with its own columns, which may also name those of other files', async () => {
    expect((await readingOf(['id,l\n', MILK])).notes).toBeUndefined();
    expect(await columnsOf(['id,l\n', '1,2\n'])).toEqual(['id BIGINT', 'l BIGINT']);
  });

  test.each([
    ['2,3.5\n', MILK],
    ['x7,3.5\n', MILK],
    ['n/a,n/a\n', MILK],
    ['Bob,Bonn\n', 'name,city\nAnn,Ulm\n'],
  ])('keeps the single row %j', async (...texts) => expect((await readingOf(texts)).forms![0]!.header).toBe(false));

  test.each([
    ['2,3.5,x\n', MILK],
    ['Bob,Bonn,west\n', 'name,city\nAnn,Ulm\n'],
  ])('refuses the single row %j, which does not fit and may be data', (...texts) =>
    expect(readingOf(texts)).rejects.toThrow('/in/0 has a single row that may be data, and /in/1 has a header with other columns'),
  );

  test.each<[string, string, number | undefined]>([
    ['two tables', 'id,name\n1,Ann\n\nid,total\n1,5\n', 3],
    ['two tables without a common name', 'id,name\n1,Ann\n2,Bob\n  \r\ncity,people\nUlm,5\n', 4],
    ['two tables of text', 'name,city\nAnn,Ulm\n\nproduct,shop\nsoap,Bonn\n', 3],
    ['files that were put together', 'name,street\nAnn,Hill Road\nname,street\nBob,Main Street\n', 3],
    ['blank lines between rows', 'id,name\n\n1,Ann\n\n2,Bob\n\n,Eve\n', undefined],
    ['a row below a blank line', 'item,n\nsoap,5\n\nrest,5\n', undefined],
  ])('of a file with %s says which later row looks like a header', async (_, text, row) => {
    const { notes } = await readingOf([text]);
    expect(notes).toEqual(row && [expect.stringMatching(`row ${row} of /in/0 looks like a second header`)]);
  });

  test.each<[string, string, RegExp]>([
    ['a row that is too short', 'id,city\n1,Ulm\n2\n3,Bonn\n', /\/in\/0, row 3: it has 1 cell, most rows have 2/],
    ['a row that is too long', 'id,city\n1,Ulm\n2,Bonn,x\n3,Rome\n', /row 3: it has 3 cells/],
    ['rows that are all different', 'a,b,c\n1,2,3\n4,5\n6,7,8,9\n', /row 3: it has 2 cells/],
    ['two tables', 'id,v\n1,5\n\nid,v,w\n2,6,7\n3,7,8\n4,7,8\n', /row 1: it has 2 cells, most rows have 3/],
    ['text after a quote', 'id,city\n1,"Ulm" West\n2,Bonn\n', /row 2: text follows the closing quote, in column 2/],
    ['a quote that is never closed', 'id,city\n1,Ulm\n2,Rome\n3,"Bonn\n4,Bern\n', /row 4: a quote is opened and never closed/],
  ])('with %s is refused, with its position', async (_, text, message) => {
    await expect(readingOf([text])).rejects.toThrow(message);
  });
});

describe('a column', () => {
  test.each<[string, string[], string, string?]>([
    ['whole numbers', ['5', '-7', '9223372036854775807', ''], 'BIGINT'],
    ['prices', ['1.50', '12.25', '3'], 'DECIMAL(18,2)'],
    ['5 and 5.0', ['5', '5.0', '8.0'], 'DECIMAL(18,1)'],
    ['measurements', ['1.5', '0.125', '1e-05', '3'], 'DOUBLE'],
    ['days', ['2024-02-29', '2023-12-31'], 'DATE'],
    ['moments', ['2024-02-29 10:00:00', '2024-02-29 10:00:00.5'], 'TIMESTAMP'],
    ['true and false', ['true', 'false'], 'BOOLEAN'],
    ['nothing', ['', ''], 'VARCHAR', 'DOUBLE'],
    ['whole numbers with zeros', ['5', '5.00', '6.0'], 'DECIMAL(18,2)'],
    ['halves and whole numbers with zeros', ['1.5', '2.00', '3'], 'DECIMAL(18,1)'],
    ['long ids', ['89490200001234567801', '89490200001234567802'], 'VARCHAR', 'HUGEINT'],
    ['long ids and decimals', ['1234567890123456789', '1.5'], 'VARCHAR', 'DECIMAL(38,9)'],
    ['versions', ['1.1', '1.10', '1.9'], 'VARCHAR', 'DOUBLE'],
    ['part numbers', ['12E4', '120E3'], 'VARCHAR', 'DOUBLE'],
    ['opening hours', ['8:30', '10:00'], 'VARCHAR', 'TIME'],
    ['postcodes', ['01067', '80331'], 'VARCHAR'],
    ['phone numbers', ['+49 30 1234', '+4930'], 'VARCHAR'],
    ['days that are none', ['2023-02-29', '2024-01-01'], 'VARCHAR'],
    ['moments with a zone', ['2024-02-29T10:00:00Z', '2024-02-29T10:00:00+02:00'], 'VARCHAR', 'TIMESTAMP WITH TIME ZONE'],
    ['True and False', ['True', 'False'], 'VARCHAR', 'BOOLEAN'],
    ['decimal commas', ['1,5', '2,25'], 'VARCHAR', 'DECIMAL(18,2)'],
    ['commas between thousands', ['12.5', '1,234.25'], 'VARCHAR', 'DECIMAL(18,2)'],
    ['commas that can mean both', ['1,234', '5'], 'VARCHAR'],
    ['decimal commas and points', ['1,5', '2.5'], 'VARCHAR'],
    ['lists of numbers', ['1,5', '1,2,3'], 'VARCHAR'],
    ['equal width', [' 5', '15'], 'VARCHAR', 'HUGEINT'],
    ['minus zero', ['-0', '1'], 'VARCHAR', 'HUGEINT'],
  ])('of %s', async (_, values, type, also) => {
    const { columns } = await readingOf([`id;v\n${values.map((value, i) => `${i};${value}\n`).join('')}`]);
    expect(columns[1]).toMatchObject(also ? { type, also } : { type });
    expect(columns[1]!.also).toBe(also);
  });

  test('of numbers in several spellings is text, and the job says so', async () => {
    const { notes } = await readingOf(['artikel,preis\nA,9.10\nB,10.5\n']);
    expect(notes).toEqual([expect.stringMatching(/^preis: text, because numbers are written in several ways.*preis::double$/)]);
  });

  test.each([
    ['of times with a T', '2024-01-15T10:00:00', /^v: text, because times are written.*v::timestamp$/],
    [
      'of dates that can be read in two ways',
      '01/02/2024',
      /^v: text, because "01\/02\/2024" in \/in\/0, row 2 can be 1 February or 2 January/,
    ],
  ])('%s is text, and the job says so', async (_, value, note) => {
    expect((await readingOf([`id,v\n1,${value}\n`])).notes).toEqual([expect.stringMatching(note)]);
  });

  test('of text says which value made it so', async () => {
    const { columns } = await readingOf(['id,n\n1,5\n2,6\n', 'id,n\n3,N/A\n']);
    expect(columns[1]).toMatchObject({ type: 'VARCHAR', because: '"N/A" in /in/1, row 2' });
  });
});

test('a file of any length is sampled in the same time, and its later parts too', async () => {
  const rows = (n: number, value: string): string => `${value}\n`.repeat(n);
  const file = `id,city\n${rows(4_000_000, '1234567,Ulm')}${rows(2_000_000, '1.25,Bonn')}`;
  const { columns, sampled } = await readingOf([file]);
  expect([columns[0]!.type, sampled]).toEqual(['DECIMAL(18,2)', true]);
});

test.each(['63,049.25', '4\u202f627,05'])('a header above tabs and numbers such as %s is not taken for a title', async (amount) => {
  const rows = Array.from({ length: 13 }, (_, i) => `shop ${i}\t${i === 0 ? amount.replace(/\d\d$/, '07') : amount}\n`);
  expect(await columnsOf([`name\tamount_0\n${rows.join('')}`])).toEqual(['name VARCHAR', 'amount_0 VARCHAR']);
});
