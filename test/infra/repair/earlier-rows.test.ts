import { expect, it } from 'vitest';
import { findKeptRows, type PeriodWrites } from '../../../infra/repair/earlier-rows.ts';
import { BATCH_COLUMN } from '../../../services/fuxi/tables-contract.ts';

it('finds the rows that a pipeline has appended before its parameter was corrected', async () => {
  const batch = '2026-01-31 daily region="old"';
  const keptRows = (region: string, files: object[]) =>
    findKeptRows({
      history: { parameters: { region }, timeline: [] },
      job: { pipeline: {}, tasks: {} },
      records: [{ parameters: { region: 'old' }, output: { location: 'clicks', partition: { [BATCH_COLUMN]: batch } } }],
      readTable: async () => ({ files }),
    } as unknown as PeriodWrites);
  expect(await keptRows('new', [{ batch }])).toContain(`appended to clicks for ${batch}`);
  expect(await keptRows('old', [{ batch }])).toBeUndefined();
  expect(await keptRows('new', [])).toBeUndefined();
});
