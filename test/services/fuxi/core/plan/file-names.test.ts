import { expect, it } from 'vitest';
import { parseJob } from '../../../../../services/fuxi/core/document/document.ts';
import { filesProblem, nameBelow } from '../../../../../services/fuxi/core/plan/file-names.ts';

it.each([
  ['/photos/**/*.jpg', '/photos/a/b.jpg', 'a/b.jpg'],
  ['pangu://local/photos/', '/photos/a/b.jpg', 'a/b.jpg'],
  ['/photos/a.jpg', '/photos/a.jpg', 'a.jpg'],
  ['/[x]', '/[x]/a', 'a'],
  ['/\\[x\\]/*', '/[x]/a', 'a'],
  ['oss://bucket/2026-*/a', 'oss://bucket/2026-01/a', '2026-01/a'],
])('%s names %s as %s', (pattern, path, name) => expect(nameBelow(pattern, path)).toBe(name));

it.each(['../a', 'a//b', '/a', 'a/', 'a/./b', ''])('the key %j of an object is no name of a file', (name) =>
  expect(filesProblem([{ name, size: 0 }])).toContain('no file can have'),
);

it('fewer files may be on a node at once than in an input with batches', () => {
  const files = (length: number, size: number) => Array.from({ length }, (_, i) => ({ name: `${i}`, size }));
  expect([filesProblem(files(10_001, 2 ** 30)), filesProblem(files(10_000, 1), true)]).toEqual([undefined, undefined]);
  expect(filesProblem(files(10_001, 1), true)).toContain('at most 10000');
  expect(filesProblem(files(201, 2 ** 30), true)).toContain('at most 200');
  expect(filesProblem(files(500_001, 1))).toContain('at most 500000');
});

it.each([
  [{ run: { sql: 'from input' }, input: { files: '/a' } }, 'are for functions and commands'],
  [{ run: { command: ['cat'] }, input: { files: '/a' } }, 'give the command'],
  [{ input: { files: '/a' }, batches: 2, instances: 3 }, 'divides files by time'],
  [{ input: { files: '/a' }, mayFail: 1 }, 'to leave out single files'],
  [{ inputs: { out: '/a' } }, 'other than'],
  [{ inputs: { model: { files: 'first' } } }, 'reads the files of first'],
  [{ input: 'first.rejected' }, 'rejects nothing'],
  [{ output: { files: 'oss://bucket/a' } }, 'must be a directory in Pangu'],
  [{ output: { files: '/a', format: 'csv' } }, 'published as they are'],
  [{ grace: '6m' }, 'at most 5m'],
])('the task %j is refused', (task, message) => {
  const tasks = { first: { run: { sql: 'select 1' } }, t: { run: { python: 'a.py#f' }, ...task } };
  expect(parseJob({ name: 'j', tasks })).toMatchObject({ problems: [{ message: expect.stringContaining(message) }] });
});
