import fc from 'fast-check';
import { expect, test } from 'vitest';
import { compareFiles, hasChanged } from '../../../services/lineage/compare-data.ts';

test.each(['pattern', 'table', 'target'] as const)('data of the kind %s has changed if it has another version, or none', (kind) => {
  expect(['a', 'b', undefined].map((present) => hasChanged(kind, 'a', present))).toEqual([false, true, true]);
});

test('each file that is changed, new or gone is a reason, also if it has no version', () => {
  const file = fc.tuple(fc.constantFrom('/a', '/b', 'oss://bucket/c:d'), fc.constantFrom('1', '1|2', '1|3', null));
  const files = fc.uniqueArray(file, { selector: ([name]) => name });
  fc.assert(
    fc.property(files, files, (read, present) => {
      const before = new Map(read);
      const now = new Map(present);
      const changed = present.filter(([name, version]) => before.has(name) && before.get(name) !== version);
      expect(compareFiles('pattern', read, present)).toEqual([
        ...changed.map(([subject]) => ({ kind: 'inputChanged', subject })),
        ...present.filter(([name]) => !before.has(name)).map(([subject]) => ({ kind: 'inputNew', subject })),
        ...read.filter(([name]) => !now.has(name)).map(([subject]) => ({ kind: 'inputGone', subject })),
      ]);
    }),
  );
});
