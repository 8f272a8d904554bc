import { describe, expect, test } from 'vitest';
import { inferTable } from '../../../services/datasets/schema/infer-table.ts';
import { columnsOf, readingOf, tableFiles } from './table-files.ts';

const warningsOf = async (...args: Parameters<typeof readingOf>): Promise<string[]> => (await readingOf(...args)).warnings ?? [];

describe('a total', () => {
  test.each([
    ['at the end', 'city,n\nUlm,10\nBern,20\nTotal,30\n', 4],
    ['without a header', 'Ulm,10\nBern,20\nGrand Total:,30\n', 3],
    ['above its parts', 'sex,n\nInsgesamt,30\nm,10\nw,20\n', 2],
    ['of rounded shares', 'city,share\na,33.3\nb,33.3\nc,33.3\n合计,100\n', 5],
    ['of regional numbers', 'Ort;Betrag\nUlm;1.200,50\nBern;900\nSumme;2.100,50\n', 4],
    ['with a year and an average', 'year,city,n,price\n2024,Ulm,10,4\n2024,Bern,20,7\n2024,Total,30,5.5\n', 4],
    ['with a ratio of its sums', 'city,n,sales,price\nUlm,10,40,4\nBern,20,140,7\nTotal,30,180,6\n', 4],
    ['with a percentage, a balance and a gap', 'city,n,won,rate,net,rank\nUlm,10,4,40%,5,2\nBern,30,6,20%,-5,1\nTotal,40,10,25%,0,\n', 4],
    ['of dollars', 'region,amount\nN,"$1,000.00"\nS,$20.00\nW,-$5.00\nTotal,"$1,015.00"\n', 5],
    ['of euros', 'Ort;Betrag\nUlm;€ 1.200,50\nBern;900 EUR\nSumme;CHF 2.100,50\n', 4],
    ['with brackets for a minus', 'region,amount\nN,10\nS,(5)\nW,20\nTotal,25\n', 5],
    ['of one row', 'city,n\nUlm,10\nTotal,10\n', 3],
    ['with a count of 1 and 2', 'city,n,sales\nUlm,1,10\nBern,2,20\nTotal,3,30\n', 4],
    ['below a company of that name', 'id,company,n\n1,BP,5\n2,Shell,7\n3,Total,9\n,Sum,21\n', 5],
    ['above a footnote', 'id,n\n1,10\n2,20\nTotal,30\nSource: us,\n', 4],
  ])('%s is left out, with a note', async (_, text, totalRow) => {
    const { forms, notes } = await readingOf([text]);
    expect(forms).toMatchObject([{ totalRow }]);
    expect(notes).toContainEqual(expect.stringMatching(/is the total of the other rows, and is left out.*"keepTotals"/));
  });

  test('turns no column into text', async () => {
    expect(await columnsOf(['id,n\n1,10\n2,20\nTotal,30\n'])).toEqual(['id BIGINT', 'n BIGINT']);
  });

  test.each([
    ['of a group', 'city,n\nUlm,10\nBern,20\nTotal,30\nRome,5\n', 4],
    ['above one of several groups', 'sex,n\nInsgesamt,30\nm,10\nw,20\nInsgesamt,3\nm,1\nw,2\n', 2],
    ['that may be a shop', 'shop,n\nAldi,10\nLidl,20\nTotal Wine,30\n', 4],
    ['with a number that nothing explains', 'product,price,stock\nCrest,3.5,10\nSensodyne,5.0,20\nTotal,4.0,30\n', 4],
    ['at the top, with such a number', 'product,price,stock\nTotal,4.0,30\nCrest,3.5,10\nSensodyne,5.0,20\n', 2],
    ['with its own text', 'company,country,n\nBP,UK,10\nShell,UK,20\nTotal,FR,30\n', 4],
    ['at the top, with its own text', 'company,country,n\nTotal,FR,30\nBP,UK,10\nShell,UK,20\n', 2],
    ['with its own id', 'id,company,n\n1001,BP,10\n1002,Shell,20\n1003,Total,30\n', 4],
    ['of numbers that may be keys', 'id,company\n10,BP\n20,Shell\n30,Total\n', 4],
    ['that may be the last running id', 'company,n\nBP,1\nShell,2\nTotal,3\n', 4],
    ['after that of a group of one row', 'city,n\nUlm,1\nDE Total,1\nBern,7\nBiel,3\nCH Total,10\n', 6],
    ['of a single group of one row', 'city,n\nUlm,5\nDE Total,5\nGrand Total,5\n', 4],
  ])('%s is refused, until an option keeps it', async (_, text, row) => {
    await expect(readingOf([text])).rejects.toThrow(new RegExp(`row ${row} of /in/0 .* looks like a total.*"keepTotals": true`));
    expect(await warningsOf([text], { keepTotals: true })).toEqual([]);
  });

  test.each([
    ['without a label', 'city,a,b\nUlm,10,1\nBern,20,2\nLyon,5,4\n,35,7\n', 5],
    ['under another name', 'area,a,b\nWorld,35,7\nAsia,10,1\nAfrica,20,2\nEurope,5,4\n', 2],
  ])('%s gets one warning', async (_, text, row) => {
    expect(await warningsOf([text])).toEqual([expect.stringContaining(`row ${row} of /in/0 looks like a total`)]);
  });

  test.each([
    ['a company', 'company,n\nBP,10\nShell,20\nTotal,25\n'],
    ['a company in the same year', 'year,company,n\n2024,BP,10\n2024,Total,25\n'],
    ['the third id', 'id,name,country\n1,Shell,UK\n2,BP,UK\n3,Total,FR\n'],
    ['the third of more ids', 'id,name\n1,Shell\n2,BP\n3,Total\n4,Eni\n5,OMV\n'],
    ['an id after a name', 'name,id\nShell,1\nBP,2\nTotal,3\nEni,4\n'],
    ['a film', 'id,title,year,rating\n1,Alien,1979,8.5\n2,Heat,1995,8.3\n3,Total Recall,1990,7.5\n'],
    ['a shop with the number of the row above', 'shop,visits\nAldi,1\nTotal Wine,1\nLidl,7\nRewe,3\n'],
    ['a shop with the number of the row below', 'shop,visits\nTotal Wine,1\nAldi,1\nLidl,7\n'],
    ['a chance sum', 'city,n\nUlm,10\nBern,20\nLyon,30\nNice,60\n'],
    ['zeros', 'kind,n\na,0\nb,0\ntotal,0\n'],
  ])('is not %s', async (_, text) => expect((await readingOf([text])).notes ?? []).toEqual([]));

  test('is left out of a long file, and refused if that is only sampled', async () => {
    const rows = 'Ulm,2\n'.repeat(50_000);
    const infer = (text: string, sampledBytes?: number) => inferTable(tableFiles([`city,n\n${text}`]), 'csv', new Set(), {}, sampledBytes);
    expect((await infer(`${rows}Total,100000\n`)).forms).toMatchObject([{ totalRow: 50_002 }]);
    expect((await infer(`Total,100000\n${rows}`)).forms).toMatchObject([{ totalRow: 2 }]);
    expect((await infer(`${rows}Total,70000\n`)).notes ?? []).toEqual([]);
    await expect(infer(`${rows}Total,100000\n`, 1)).rejects.toThrow('one of the last rows of /in/0 ("Total") looks like a total');
    await expect(infer(`Total,100000\n${rows}`, 1)).rejects.toThrow('row 2 of /in/0 ("Total") looks like a total');
    expect((await infer(`${rows}Total,3\n`, 1)).notes ?? []).toEqual([]);
  });

  test('in many files is one note', async () => {
    expect((await readingOf(Array(5).fill('city,n\nUlm,10\nBern,20\nTotal,30\n'))).notes).toEqual([
      expect.stringContaining('likewise in 4 other files'),
    ]);
  });
});

describe('a header of several rows', () => {
  const UNITS = 'city,area,rain\n,km²,[mm]\nUlm,118,700\nBern,51,1000\n';

  test('gets one warning, until an option says where it ends', async () => {
    expect(await warningsOf([UNITS])).toEqual([expect.stringMatching(/row 2 of \/in\/0 looks like units.*"headerRows"/)]);
    expect(await warningsOf([UNITS], { headerRows: 1 })).toEqual([]);
    expect(await columnsOf([UNITS], { headerRows: 2 })).toEqual(['city VARCHAR', 'area km² BIGINT', 'rain [mm] BIGINT']);
  });

  test('gets it too if its first row has years', async () => {
    const text = ',2023,,2024,\nregion,men,women,men,women\nUlm,1,2,3,4\nBern,5,6,7,8\n';
    expect(await warningsOf([text])).toEqual([expect.stringContaining('"headerRows"')]);
  });

  test('is not a first row with missing values', async () => {
    expect(await warningsOf(['name,a,b\nAnna,absent,absent\nBob,3,4\nCarl,5,6\n'])).toEqual([]);
  });

  test('gives a name to all columns that it spans, below a title', async () => {
    const text = 'People\n\nregion,,2023,,2024,,note\n,code,m,f,m,f,\nUlm,A,1,2,3,4,x\n';
    const { columns, warnings } = await readingOf([text], { headerRows: 2 });
    expect(columns.map(({ name }) => name)).toEqual(['region', 'code', '2023 m', '2023 f', '2024 m', '2024 f', 'note']);
    expect(warnings).toBeUndefined();
  });

  test('is refused for JSON', async () => {
    await expect(readingOf(['{"a":1}'], { format: 'json', headerRows: 2 })).rejects.toThrow('"headerRows" is for CSV');
  });
});

test.each([
  ['years', ',2023,2024\nRent,100,100\nPower,20,30\n'],
  ['dates', 'account,2024-01-01,2024-02-01\nRent,100,100\nPower,20,30\n'],
  ['sizes', 'size,10,20\nS,1,2\nM,3,4\n'],
])('a first row of %s may be a header, which is a warning', async (_, text) => {
  expect(await warningsOf([text])).toContainEqual(expect.stringContaining('nothing shows that the first row of /in/0 is a header'));
});

test('columns with one cause share a note', async () => {
  const { notes } = await readingOf(['id;a;b;c;d\n1;1,5;2,5;1;2\n2;3,5;4,5;-;-\n']);
  expect(notes).toEqual([expect.stringMatching(/^a, b: numbers with a decimal comma/), expect.stringMatching(/^c, d: text, because "-"/)]);
});

test('JSON files with unrelated keys get a warning, and optional keys none', async () => {
  const format = 'json';
  expect(await warningsOf(['{"id":1,"title":"Up"}', '{"user":7,"stars":5}'], { format })).toEqual([
    expect.stringContaining('found in only some of the files'),
  ]);
  expect(await warningsOf(['{"id":1,"title":"Up"}', '{"id":2,"title":"It","year":1}'], { format })).toEqual([]);
});
