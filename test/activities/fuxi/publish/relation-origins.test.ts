import { expect, it } from 'vitest';
import { narrowOrigins } from '../../../../activities/fuxi/publish/relation-origins.ts';
import type { Output } from '../../../../services/lineage/contract.ts';
import type { ReadInput } from '../../../../services/lineage/publish-contract.ts';

it('gives two relations that read each other all sources behind either', () => {
  const read = { source: { sqlTable: 'source' }, files: 1, version: '' } as ReadInput;
  const parentsByName = { a: ['b', 'staged'], b: ['a'], staged: ['source'] };
  const outputs = Object.entries(parentsByName).map(([location, parents]) => ({
    task: 'build',
    output: { location } as Output,
    parents,
    tasks: new Set(['build']),
    origin: { inputs: [read], madeFrom: [] },
  }));
  expect(narrowOrigins(outputs, () => [read]).map(({ inputs }) => inputs)).toEqual([[read], [read], [read]]);
});
