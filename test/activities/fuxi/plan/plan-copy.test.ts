import { expect, test } from 'vitest';
import { planCopy } from '../../../../activities/fuxi/plan/plan-copy.ts';
import type { FuxiServices } from '../../../../activities/fuxi/services.ts';

const made: string[] = [];
const services = {
  pangu: { mkdir: async (path: string) => void made.push(path) },
  sharedFiles: { beginCopies: async (directory: string, runId: string) => void made.push(`${directory} ${runId}`) },
} as unknown as FuxiServices;

const plan = (to: string, ...files: [pattern: string, path: string][]) =>
  planCopy(
    services,
    'run-1',
    'copy',
    to,
    files.map(([pattern, path]) => ({ pattern, path, size: 1, splitBytes: 1, chunks: [] })),
  );

test('files keep their names, and have a private directory until they are complete', async () => {
  expect(await plan('pangu://local/out', ['file:///in', 'file:///in/deep/a'], ['file:///in', 'file:///in/b'])).toEqual({
    names: ['deep/a', 'b'],
  });
  expect(await plan('file:///out', ['file:///in', 'file:///in/caf\udce9'])).toEqual({ names: ['caf\udce9'] });
  expect(made).toEqual(['/.fuxi/run-1/copy', 'file:///out run-1']);
});

test('two files can not get one name, and Pangu takes only names in UTF-8', async () => {
  await expect(plan('file:///out', ['/a', '/a/x'], ['/b/*', '/b/x'])).rejects.toMatchObject({
    type: 'InvalidJob',
    message: 'task copy would copy both /a/x and /b/x to file:///out/x; copy them to two directories',
  });
  await expect(plan('pangu://local/out', ['file:///in', 'file:///in/caf\udce9'])).rejects.toMatchObject({
    type: 'InvalidJob',
    message: expect.stringContaining('its name is not UTF-8'),
  });
});
