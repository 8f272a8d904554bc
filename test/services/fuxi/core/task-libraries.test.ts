import { expect, test } from 'vitest';
import { parseJob } from '../../../../services/fuxi/core/document/document.ts';

const RUNS = {
  python: { python: 'a.py#f' },
  typescript: { typescript: 'a.ts#f' },
  command: { command: ['python3', 'a.py'] },
  module: { module: 'a.mjs#main' },
};

function librariesOf(run: object, fields: object): unknown {
  const parsed = parseJob({ name: 'job', tasks: { only: { run } }, ...fields });
  return parsed.ok ? Object.values(parsed.job.tasks)[0]!.libraries : expect.unreachable(JSON.stringify(parsed.problems));
}

test('"requirements: auto" changes nothing for functions', () => {
  for (const run of [RUNS.python, RUNS.typescript]) expect(librariesOf(run, { requirements: 'auto' })).toEqual(librariesOf(run, {}));
});

test('"requirements: auto" installs as true does, but leaves commands the packages of the node', () => {
  expect(librariesOf(RUNS.module, { requirements: 'auto' })).toEqual({ files: true, language: 'node' });
  expect(librariesOf(RUNS.command, { requirements: 'auto' })).toEqual({ files: true, keepsNodePackages: true });
  expect(librariesOf(RUNS.command, { requirements: true })).toEqual({ files: true });
});
