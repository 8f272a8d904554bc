import fc from 'fast-check';
import { expect, test } from 'vitest';
import { historyAfter } from '../../../../../services/fuxi/core/job-master/merge-history.ts';
import type { MergeHistory } from '../../../../../services/fuxi/merges-contract.ts';

const WHOLE = { isIncremental: false, isPartial: false, hadOtherMode: false };
const merges = fc.array(fc.record({ writer: fc.constantFrom('a', 'b'), changesProgram: fc.boolean(), keys: fc.uniqueArray(fc.nat(4)) }), {
  maxLength: 12,
});

test('the bound covers the rows of earlier programs, in a model whose rows know their programs', () => {
  fc.assert(
    fc.property(merges, (all) => {
      const table = new Map<number, { writer: string; version: number }>();
      const versions: Record<string, number> = { a: 0, b: 0 };
      let history: MergeHistory | undefined;
      for (const { writer, changesProgram, keys } of all) {
        if (changesProgram) versions[writer]!++;
        for (const key of keys) table.set(key, { writer, version: versions[writer]! });
        const keptRows = table.size - keys.length;
        const program = String(versions[writer]);
        history = historyAfter(history, { ...WHOLE, writer, program, template: { writer, hash: program }, keptRows });

        const rows = [...table.values()];
        const bound = history.leftoverRows ?? 0;
        expect(bound).toBeGreaterThanOrEqual(rows.filter((row) => row.version !== versions[row.writer]).length);
        expect(bound).toBeLessThanOrEqual(versions.a! + versions.b! > 0 ? keptRows : 0);
        if (rows.some((row) => row.writer !== writer)) expect(history.hasOtherRows).toBe(true);
      }
    }),
  );
});

test('a read that goes on from its cursor shows neither a change nor other rows', () => {
  const merge = { ...WHOLE, writer: 'a', program: 'new', template: { writer: 'a', hash: 'new' }, keptRows: 9, isIncremental: true };
  const history = historyAfter({ programs: [{ writer: 'a', hash: 'old' }], keptRows: 0 }, merge);
  expect(history).toEqual({ programs: [{ writer: 'a', hash: 'new', template: merge.template }], keptRows: 9 });
});
