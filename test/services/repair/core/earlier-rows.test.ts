import { expect, it } from 'vitest';
import { BATCH_COLUMN } from '../../../../services/fuxi/tables-contract.ts';
import { findKeptRows, type PeriodWrites } from '../../../../services/repair/core/earlier-rows.ts';

it('finds the rows that a pipeline has appended before its parameter was corrected', async () => {
  const batch = '2026-01-31 daily region="old"';
  const keptRows = (region: string, files: object[]) =>
    findKeptRows({
      history: { parameters: { region }, timeline: [] },
      job: { pipeline: {}, tasks: {} },
      records: [{ parameters: { region: 'old' }, output: { location: 'clicks', partition: { [BATCH_COLUMN]: batch } } }],
      tableOf: () => ({ files }),
    } as unknown as PeriodWrites);
  expect(await keptRows('new', [{ batch }])).toContain(`appended to clicks for ${batch}`);
  expect(await keptRows('old', [{ batch }])).toBeUndefined();
  expect(await keptRows('new', [])).toBeUndefined();
});

it('finds the rows that a pipeline has written before it began to append', async () => {
  const keptWith = (partition: object) =>
    findKeptRows({
      history: { parameters: {}, timeline: [] },
      job: { pipeline: {}, tasks: {} },
      steps: { tasks: { step: { load: { table: 'days', append: true, batch: '2026-01-06 daily' } } } },
      runs: [{ outcome: 'done', parameters: {} }],
      records: [{ parameters: {}, output: { location: 'days', partition } }],
      tableOf: () => ({ files: [{ path: 'a' }] }),
    } as unknown as PeriodWrites);
  expect(await keptWith({ day: '2026-01-05' })).toContain('to days without append');
  expect(await keptWith({ [BATCH_COLUMN]: '2026-01-05 daily' })).toBeUndefined();
});
