import { expect, it } from 'vitest';
import { planMirror } from '../../../../../services/fuxi/core/plan/mirror-reads.ts';
import type { Copy, MirrorProgram, SourceTable } from '../../../../../services/fuxi/mirror-contract.ts';

const OLDEST = 2n ** 32n - 5n;
const table = (name: string, mib = 0): SourceTable => ({
  ...{ schema: 'public', name, comment: null, columns: [], excepted: [], key: ['id'] },
  ...{ bytes: mib * 2 ** 20, isDivisible: true, identity: 'same' },
});
const source = { group: 'default', connection: 'shop', schema: 'public', name: 'orders' };
const copy = {
  state: { name: 'shop.orders', job: 'job', source, server: 'a', identity: 'same', excepted: [], oldest: `${OLDEST}` },
  columns: [],
} as unknown as Copy;

function plan({ tables = [table('orders')], passed = 10n, server = 'a', readers = 1 }) {
  const transactions = { oldest: `${OLDEST + passed}`, next: `${OLDEST + passed}` };
  const snapshot = { tables, unmatched: [], problems: [], notes: [], warnings: [], server, transactions };
  const program = { connection: 'shop', schema: 'shop', run: { readers } } as MirrorProgram;
  return planMirror(snapshot, { copies: [copy], others: [], mayWriteVectors: true, job: 'job', isFresh: false }, program, 'default');
}

it('goes on from the oldest transaction of the last snapshot, also across a wraparound', () => {
  expect(plan({}).reads).toEqual([{ index: 0, name: 'shop.orders', since: `${OLDEST}`, readers: [0] }]);
});

it.each([
  ['two billion transactions', { passed: 2n ** 31n }],
  ['failed over', { passed: -1n }],
  ['failed over', { server: 'b' }],
  ['its definition', { tables: [{ ...table('orders'), identity: 'other' }] }],
])('reads a table whole, and says "%s"', (reason, change) => {
  expect(plan(change).reads).toMatchObject([{ whyWhole: expect.stringContaining(reason) }]);
});

it('divides a large table among the readers, and gives each small one to a single reader', () => {
  const { reads } = plan({ tables: [table('a', 1), table('b', 1_000), table('c', 1)], readers: 2 });
  expect(reads.map(({ name, readers }) => `${name} ${readers}`)).toEqual(['shop.b 0,1', 'shop.a 0', 'shop.c 1']);
});

it('refuses more than 1,000 tables', () => {
  const problemsOf = (length: number) => plan({ tables: Array.from({ length }, (_, i) => table(`t${i}`)) }).problems;
  expect([problemsOf(1_000), problemsOf(1_001)]).toEqual([[], [expect.stringContaining('at most 1000')]]);
});
