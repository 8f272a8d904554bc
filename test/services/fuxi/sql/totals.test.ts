import { expect, test } from 'vitest';
import { inferTable } from '../../../../services/datasets/schema/infer-table.ts';
import { seededRandom } from '../../../helpers/seeded-random.ts';
import { RUN_SEED, seeds } from '../../../helpers/seeds.ts';
import { tableFiles } from '../../datasets/table-files.ts';
import { files, namedFiles, runSql } from './run-sql.ts';

test('the sum of generated files is that of their rows, with a total at either end or without one', async () => {
  const random = seededRandom(RUN_SEED);
  for (let round = 0; round < seeds(96); round++) {
    const locale = ['en', 'de', 'de-CH', 'fr'][round % 4];
    const line = (name: string, cents: number): string => `${name}\t${(cents / 100).toLocaleString(locale, { minimumFractionDigits: 2 })}`;
    const amounts = Array.from({ length: 3 }, () => Array.from({ length: 2 + random.int(60) }, () => 100_000 + random.int(1e7)));
    const sumOf = (all: number[]): number => all.reduce((sum, cents) => sum + cents);
    const texts = amounts.map((own) => {
      const lines = own.map((cents, i) => line(`shop ${i}`, cents));
      const total = line('Total', sumOf(own));
      return ['name\tamount', ...[lines, [total, ...lines], [...lines, total]][random.int(3)]!].join('\n');
    });
    if (locale === 'de-CH') for (const [i, text] of texts.entries()) texts[i] = text.replaceAll('’', "'");
    const { bytes } = await runSql('select count(*), (100 * sum(amount))::bigint from input', { input: files('csv', ...texts) });
    expect(String(bytes), `round ${round}`).toBe(`${amounts.flat().length}\t${sumOf(amounts.flat())}\n`);
  }
});

test('a total of values that cancel is left out, and another row with 0 is not', async () => {
  const count = async (last: string): Promise<string> =>
    String((await runSql('select count(*) from input', { input: files('csv', `name,n\na,10\nb,-25\nc,15\n${last},0\n`) })).bytes);
  expect([await count('Total'), await count('d')]).toEqual(['3\n', '4\n']);
});

test('a total that no sample of a compressed file had is refused when the file is read', async () => {
  const count = async (last: string, keepTotals = false): Promise<string> => {
    const text = `city,n\n${'Ulm,2\n'.repeat(50_000)}${last}\n`;
    const compressed = tableFiles([text]).map((file) => ({ ...file, isCompressed: true }));
    const table = await inferTable(compressed, 'csv', new Set(), { keepTotals }, 1);
    const plan = { files: ['/in/0'], table, instances: [[[0, 0, text.length] as [number, number, number]]] };
    return String((await runSql('select count(*) from input', { input: namedFiles('csv', [['/in/0', text]]), plan })).bytes);
  };
  await expect(count('Total,100000')).rejects.toThrow(/one of the last rows of \/in\/0 \("Total"\) looks like a total/);
  expect(await count('Total,100000', true)).toBe('50001\n');
  expect(await count('Total,3')).toBe('50001\n');
});
