import { spawnSync } from 'node:child_process';
import { mkdtemp, readdir, readFile, rm, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import fc from 'fast-check';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { parse } from 'yaml';
import { writeProject } from '../../../../infra/cli/fuxi/job-init.ts';
import { packPrograms } from '../../../../infra/cli/fuxi/local-programs.ts';
import { parseJob } from '../../../../services/fuxi/core/document/document.ts';
import { lacksPythonTables } from '../../../services/fuxi/functions/table-tasks.ts';

const PROGRAMS = fileURLToPath(new URL('../../../../node_modules/.bin', import.meta.url));

let directory: string;
beforeEach(async () => void (directory = await mkdtemp(join(tmpdir(), 'feitian-test-init-'))));
afterEach(() => rm(directory, { recursive: true }));

function outputOf(command: string): string {
  const env = { ...process.env, PATH: `${PROGRAMS}:${process.env.PATH}` };
  const { status, stdout, stderr } = spawnSync(command, { shell: true, cwd: directory, env, encoding: 'utf8' });
  expect(status, stdout + stderr).toBe(0);
  return stdout + stderr;
}

test.skipIf(lacksPythonTables())('the unit test of a Python project passes without a cluster', async () => {
  await writeProject(directory, 'python');
  expect(outputOf('PYTHONPATH=src python3 -m unittest')).toContain('Ran 1 test');
});

test('the unit test of a TypeScript project passes without a cluster', async () => {
  await writeProject(directory, 'typescript');
  expect(outputOf('npm test')).toMatch(/ pass 1\b/);
});

test('nothing is written if one of the files exists, even as a broken link', async () => {
  await symlink('nowhere', join(directory, 'job.yaml'));
  await expect(writeProject(directory, 'python')).rejects.toThrow(/already has job\.yaml, so nothing was written/);
  expect(await readdir(directory)).toEqual(['job.yaml']);
});

test('the document is valid whatever the directory is called', async () => {
  const names = fc.string({ unit: fc.constantFrom(...'aZ07 _-.{}*$&#:"\'飞'), maxLength: 80 }).filter((name) => name !== '..');
  await fc.assert(
    fc.asyncProperty(names, async (name) => {
      const project = join(await mkdtemp(join(directory, 'parent-')), name);
      await writeProject(project, 'python');
      const { document } = await packPrograms(parse(await readFile(join(project, 'job.yaml'), 'utf8')), project, 'local');
      expect(parseJob(document)).toMatchObject({ ok: true });
    }),
    { numRuns: 10, examples: [['007'], ['飞'], ['null']] },
  );
});
