import fc from 'fast-check';
import { expect, it } from 'vitest';
import { chainsToJobs, type Made, staleChain } from '../../../infra/pages/data/first-cause.ts';
import { searchTables } from '../../../infra/pages/data/search.ts';
import type { CatalogueTable } from '../../../infra/pages/data/tables.ts';

const text = fc.string({ unit: fc.constantFrom(...'abÉé.('), maxLength: 5 });

it('a search finds the tables that have each word somewhere', () =>
  fc.assert(
    fc.property(
      fc.array(fc.record({ name: text, description: text, columns: fc.array(fc.record({ name: text, description: text })) })),
      fc.array(text, { maxLength: 2 }),
      (tables, words) => {
        const textOf = ({ name, description, columns }: (typeof tables)[number]) =>
          [name, description, ...columns.flatMap(Object.values)].join(' ').toLowerCase();
        const expected = tables.filter((table) => words.every((word) => textOf(table).includes(word.toLowerCase())));
        const found = searchTables(tables as CatalogueTable[], words.join(' '));
        expect(found.map(textOf).sort()).toEqual(expected.map(textOf).sort());
      },
    ),
  ));

it('the table with that very name comes first, and one with such a column last', () => {
  const table = (name: string, column = 'id') =>
    ({ name, description: '', columns: [{ name: column, description: '' }] }) as CatalogueTable;
  expect(searchTables([table('a', 'orders'), table('old_orders'), table('shop.orders')], 'Orders')).toMatchObject([
    { name: 'shop.orders' },
    { name: 'old_orders' },
    { name: 'a', matches: ['orders'] },
  ]);
});

it('the chain to a cause ends, even if two tables are made from each other', () => {
  const made = (location: string, input: string) =>
    ({
      job: location,
      output: { location },
      freshness: 'stale',
      reasons: [{ kind: 'inputStale', subject: input }],
      inputs: [{ outputs: [{ location: input }] }],
    }) as Made;
  const [a, b, c] = [made('a', 'b'), made('b', 'c'), made('c', 'a')];
  const lineage = { records: [a], upstream: [c, b], downstream: [], omitted: 0, withheld: 0 };
  expect(staleChain(lineage)).toEqual([a, b, c]);
  expect(chainsToJobs(lineage)).toEqual([[a], [a, b], [a, b, c]]);
});
