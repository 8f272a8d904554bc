import { expect, test } from 'vitest';
import { parseJob } from '../../../../../services/fuxi/core/document/document.ts';
import { holdsInput } from '../../../../../services/fuxi/core/plan/holds-input.ts';

function jobFrom(filePattern: string, input = 'input') {
  const pipes = [
    ...(input === 'input' ? [] : [{ source: { filePattern: 'pangu://local/other' }, destination: { accessPoint: 'count:input' } }]),
    { source: { filePattern: `pangu://local${filePattern}` }, destination: { accessPoint: `count:${input}` } },
    { source: { accessPoint: 'count:output' }, destination: { filePattern: 'pangu://local/out' } },
  ];
  const parsed = parseJob({ name: 'job', tasks: { count: { run: { command: ['wc'] } } }, pipes });
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.problems));
  return parsed.job;
}

test.each([
  ['/data', '/data', true],
  ['/data', '/data/sub', true],
  ['/data/', '/data/sub', true],
  ['/data/sub/a.csv', '/data', true],
  ['/data/*', '/data/sub', true],
  ['/data/2026-*', '/data', true],
  ['/data/20*', '/data/2026', true],
  ['/data/\\2026', '/data/2026', true],
  ['/data', '/data-2026', false],
  ['/data/a.csv', '/data/b', false],
  ['/data/*', '/results', false],
])('an input from %s can have files in %s: %s', (pattern, directory, holds) => {
  expect(holdsInput(jobFrom(pattern), `pangu://local${directory}`)).toBe(holds);
  expect(holdsInput(jobFrom(pattern, 'table'), `pangu://local${directory}`)).toBe(holds);
});
