import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { registerImages } from '../../../infra/cli/ecs/ecs-image.ts';
import { bareExt4 } from '../../services/ecs/disk-layout-samples.ts';
import { openStage, runVerbs, type Stage } from '../cli-stage.ts';

let stage: Stage;
beforeAll(async () => {
  stage = await openStage();
});
afterAll(() => stage.stop());

const image = (...args: string[]) =>
  runVerbs([(program) => registerImages(program.command('ecs'))], ['ecs', 'image', ...args, '--dir', stage.dir]);

test('an image is added, listed and removed', async () => {
  const file = join(stage.dir, 'disk');
  await writeFile(file, bareExt4());
  expect((await image('ls')).stdout).toContain('no images');
  expect(await image('add', 'debian', file)).toMatchObject({ code: 0, stdout: expect.stringContaining('runs as container') });
  expect((await image('ls')).stdout).toMatch(/^debian .* container$/m);
  expect(JSON.parse((await image('ls', '--json')).stdout)).toMatchObject([{ name: 'debian', isBootable: false, root: { offset: 0 } }]);
  expect(await image('build', 'debian')).toMatchObject({ code: 1, stderr: expect.stringContaining('ImageExists') });
  expect(JSON.parse((await image('remove', 'debian', '--json')).stdout)).toEqual({ removed: 'debian' });
  expect(await image('remove', 'debian')).toMatchObject({ code: 1, stderr: expect.stringContaining('UnknownImage') });
});

test.each([
  [['add', 'Web', 'disk'], 'lower-case'],
  [['add', 'web', 'ftp://127.0.0.1/disk'], 'a source is'],
  [['remove', '../machines'], 'lower-case'],
  [['build', 'ubuntu'], 'only debian'],
])('%j is wrong usage', async (args, reason) => {
  expect(await image(...args)).toMatchObject({ code: 2, stderr: expect.stringContaining(reason) });
});
