import fc from 'fast-check';
import { expect, test } from 'vitest';
import { excessBytes, FREEING_MS, oldestItems } from '../../../infra/kept/budget.ts';

const item = fc.record({
  kind: fc.constant('outputs' as const),
  usedAtMs: fc.nat(),
  bytes: fc.integer({ min: 1, max: 100 }),
  isInUse: fc.boolean(),
});

test('it removes what a loop would that takes the oldest unused item while the budget is exceeded', () => {
  fc.assert(
    fc.property(fc.uniqueArray(item, { selector: ({ usedAtMs }) => usedAtMs }), fc.nat(1_000), (items, free) => {
      const [keptBytes, freeBytes] = [items.reduce((sum, { bytes }) => sum + bytes, 0), free + 0.25];
      const [expected, unused] = [[] as typeof items, items.filter(({ isInUse }) => !isInUse).sort((a, b) => b.usedAtMs - a.usedAtMs)];
      for (let freed = 0; unused.length > 0 && 3 * (keptBytes - freed) > 2 * (freeBytes + freed); freed += expected.at(-1)!.bytes)
        expected.push(unused.pop()!);
      expect(oldestItems(items, excessBytes({ keptBytes, freeBytes, isFull: false, evicted: undefined, nowMs: Date.now() }))).toEqual(
        expected,
      );
    }),
  );
});

test('it waits for the space of its last eviction, and removes all if the disks stay full', () => {
  const after = (nowMs: number) => excessBytes({ keptBytes: 100, freeBytes: 0, isFull: true, evicted: { bytes: 1, atMs: 0 }, nowMs });
  expect([after(1), after(FREEING_MS), after(10 * FREEING_MS)]).toEqual([0, 100, 60]);
});
