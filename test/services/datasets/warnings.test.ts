import { expect, test } from 'vitest';
import { readingOf } from './table-files.ts';

test.each([
  ['a first row that may be a header', ['Anna\nPaul\n']],
  ['a file without the header of the others', ['id,n\n1,2\n', '3,4\n5,6\n']],
  ['a column that one file lacks', ['id,n\n1,2\n', 'id,m\n3,4\n']],
  ['two columns with one name', ['id,ID\n1,2\n']],
  ['a word among numbers', ['id,n\n1,2\n2,10\n3,n/a\n']],
  ['a dot that may separate thousands', ['id;n\n1;1.000\n2;2.500\n']],
])('%s is a warning', async (_, files) => {
  const { notes, warnings } = await readingOf(files);
  expect(warnings).toHaveLength(1);
  expect(notes).toEqual(warnings);
});

test.each([
  ['a title', 'Sales 2024\nid,n\n1,2\n3,4\n'],
  ['a row of only separators', 'id,n\n1,2\n,\n3,4\n'],
  ['a column of regional numbers', 'id;n\n1;1.234,50\n'],
  ['a column of regional dates', 'id,day\n1,31.01.2024\n'],
])('%s is only a note', async (_, file) => {
  const { notes, warnings } = await readingOf([file]);
  expect([notes?.length, warnings]).toEqual([1, undefined]);
});
