import { expect, it } from 'vitest';
import { nextState } from '../../../../../services/fuxi/core/duckdb/next-state.ts';
import { type DatabaseState, NO_NEEDS, type ResultRelation } from '../../../../../services/fuxi/duckdb-contract.ts';

const model = (name: string): ResultRelation => ({
  ...{ schema: 'main', table: name, statements: [], isModel: true, rows: 0 },
  change: { name, spelling: null, columns: [], comment: null, content: { kind: 'table', files: [] }, origin: {} },
});

/** @param own the built models that go on from their own rows */
function afterRun(state: DatabaseState, { built, own, declared }: Record<'built' | 'own' | 'declared', string[]>): DatabaseState {
  const result = { needs: { ...NO_NEEDS, own }, relations: built.map(model), dropped: [], built: [], declared };
  const published = Object.fromEntries(built.map((name) => [name, { stamp: '', changedBy: '' }]));
  return nextState({ state, stored: {} }, result, { key: 'task', published, reads: [] });
}

it('counts a snapshot as history until its model is gone or becomes a plain table, also if a selection leaves it out', () => {
  const declared = ['prices', 'totals'];
  const first = afterRun({ definitions: {}, lastRuns: {} }, { built: declared, own: ['prices'], declared });
  const historyAfter = (built: string[], models: string[]) => afterRun(first, { built, own: [], declared: models }).lastRuns.task!.history;
  expect(historyAfter(['totals'], declared)).toEqual(['prices']);
  expect(historyAfter(['totals'], ['totals'])).toEqual([]);
  expect(historyAfter(declared, declared)).toEqual([]);
});
