import { expect, it } from 'vitest';
import { applyExcept, matchTables, nameOf } from '../../../../services/connections/core/choose-tables.ts';
import { matching } from '../../../../services/connections/core/name-patterns.ts';
import { seededRandom } from '../../../helpers/seeded-random.ts';
import { RUN_SEED, seeds } from '../../../helpers/seeds.ts';

const table = (schema: string, name: string, more: object = {}) => ({
  ...{ schema, name, isVisible: schema === 'public', isHidden: false },
  ...{ columns: [{ name: 'id' }, { name: 'Secret' }], ...more },
});
const LISTED = [
  table('public', 'users'),
  table('public', 'Users'),
  table('public', 'Orders'),
  table('public', 'orders_2026', { isHidden: true }),
  table('public', 'a.*'),
  table('eu', 'users'),
];

it.each([
  ['users', ['public.users']],
  ['orders', ['public.Orders']],
  ['*.users', ['public.users', 'eu.users']],
  ['public.o*', ['public.Orders']],
  ['orders_2026', ['public.orders_2026']],
  ['"a.*"', ['public.a.*']],
  ['eu.orders', []],
])('"tables" of %s matches %j', (pattern, names) => {
  const { matched, unmatched } = matchTables(LISTED, { tables: [pattern], except: [] });
  expect([matched.map(nameOf), unmatched]).toEqual([names, names.length > 0 ? [] : [pattern]]);
});

it('"except" leaves out tables and columns, and each entry must match', () => {
  const { chosen, problems } = applyExcept(LISTED.slice(0, 3), { tables: [], except: ['Users', 'orders.secret', 'Secret', 'users.hash'] });
  expect(chosen.map(({ name, columns }) => [name, columns.length])).toEqual([
    ['users', 2],
    ['Orders', 1],
  ]);
  expect(problems).toEqual([expect.stringContaining('has Secret,'), expect.stringContaining('has users.hash,')]);
});

it('a wildcard matches as a regular expression does', () => {
  const random = seededRandom(RUN_SEED);
  const textOf = (letters: string) => Array.from({ length: 1 + random.int(6) }, () => letters[random.int(letters.length)]).join('');
  for (let left = seeds(2_000); left > 0; left--) {
    const [pattern, name] = [textOf('ab*'), textOf('ab')];
    const isMatch = new RegExp(`^${pattern.replaceAll('*', '.*')}$`).test(name);
    expect(
      matching(pattern, [name], (each) => [each]),
      `${pattern} on ${name}`,
    ).toEqual(isMatch ? [name] : []);
  }
});
