import fc from 'fast-check';
import { expect, test } from 'vitest';
import { compareRecord } from '../../../../../services/fuxi/core/record/compare.ts';
import type { DependencyKey, Versions } from '../../../../../services/fuxi/core/record/dependency.ts';
import { keyOf } from '../../../../../services/fuxi/core/record/dependency.ts';
import { nameOf } from '../../../../../services/fuxi/core/record/describe-changes.ts';
import { documentChanges } from '../../../../../services/fuxi/core/record/document-versions.ts';
import { versionsByKey, versionsByName } from '../../../../../services/fuxi/core/record/key-names.ts';
import type { Question } from '../../../../../services/fuxi/core/record/policies.ts';
import { QUESTIONS } from '../../../../../services/fuxi/core/record/policies.ts';

const changes = (question: Question, recorded: Versions, versions: Versions) => compareRecord(question, recorded, { versions }).map(nameOf);

test.each<[DependencyKey, Question[]]>([
  ['query:', ['skip', 'savedWork', 'retry', 'freshness', 'cursor', 'load']],
  ['variables:', ['skip', 'savedWork', 'retry', 'freshness']],
  ['imageDigest:', ['skip', 'savedWork', 'retry', 'cursor']],
  ['table:orders', ['skip', 'savedWork', 'retry', 'freshness', 'trial']],
  ['engine:', ['skip', 'savedWork', 'retry', 'cursor', 'trial']],
  ['format:python', ['skip', 'savedWork']],
])('a new, changed or removed %s counts for %j', (key, expected) => {
  for (const [recorded, present] of [
    [{}, { [key]: 'a' }],
    [{ [key]: 'a' }, { [key]: 'b' }],
    [{ [key]: 'a' }, {}],
  ])
    expect(QUESTIONS.filter((question) => changes(question, recorded!, present!).length > 0)).toEqual(expected);
});

test('a table is unchanged while its paths or its rows are', () => {
  const since = (version: string) => changes('skip', { 'table:t': 'paths|rows' }, { 'table:t': version });
  expect([since('compacted|rows'), since('paths'), since('other|other'), since('rows|paths')]).toEqual([
    [],
    [],
    ['the table t'],
    ['the table t'],
  ]);
});

test('a file that a cursor has never read does not count', () => {
  const recorded = { 'programFile:a.py': '1' };
  expect(changes('cursor', recorded, { ...recorded, 'programFile:b.py': '1' })).toEqual([]);
  expect(changes('cursor', recorded, { 'programFile:b.py': '1' })).toEqual(['a.py']);
});

test('an edit of a document is found after any common beginning, and the order of fields is none', () => {
  const job = (sql: string) => ({ name: 'job', tasks: { t: { run: { sql }, output: { table: 't' } } } });
  expect(documentChanges(job("select 'a' || 'b'"), job("select 'a' || 'c'")).map(nameOf)).toEqual(['task t']);
  const reordered = { tasks: { t: { output: { table: 't' }, run: { sql: 'q' } } }, name: 'other', quotaGroup: 'default' };
  expect(documentChanges(job('q'), reordered)).toEqual([]);
});

test('the names of any record give its keys back, also if an id looks like a key or a name', () => {
  const id = fc.oneof(fc.string(), fc.constantFrom('its query', 'query:', 'the table t', 'a.rejected', 'file:///a'));
  const named = fc.tuple(fc.constantFrom('table', 'view', 'output', 'tree', 'lastRun'), id).map(([kind, text]) => keyOf(kind, text));
  const pattern = fc.tuple(fc.constantFrom('/', 'pangu://c/', 'file:///', 's3://b/'), id).map((parts) => keyOf('pattern', parts.join('')));
  fc.assert(
    fc.property(fc.dictionary(fc.oneof(named, pattern), fc.string()), (versions) => {
      expect(versionsByKey(versionsByName(versions))).toEqual(versions);
      expect(versionsByKey(versions)).toEqual(versions);
    }),
  );
});
