import { appendFile, mkdtemp, rm, truncate } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { LogMarks, readMarks } from '../../../../services/dayu/agent/log-marks.ts';

test('marks say which versions may have written each part of a log, also for the next agent', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'feitian-marks-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const log = join(directory, 'web.log');
  await appendFile(log, 'old\n');
  const marks = new LogMarks(log);
  marks.add('v1');
  await marks.mark(['v1']);
  await appendFile(log, 'one\n');
  await marks.mark(['v1']);
  marks.add('v2');
  await appendFile(log, 'any\n');
  await marks.mark(['v2']);
  await appendFile(log, 'two\n');
  await marks.mark(['v2']);
  const atMs = expect.closeTo(Date.now(), -5);
  await appendFile(`${log}.marks`, '{"end":');
  expect(await readMarks(log)).toEqual([
    { end: 4, versions: [] },
    { end: 8, atMs, versions: ['v1'] },
    { end: 12, atMs, versions: ['v1', 'v2'] },
    { end: 16, atMs, versions: ['v2'] },
  ]);

  await truncate(log, 3);
  expect(await marks.mark([])).toEqual([{ end: 3, atMs, versions: ['v2'] }]);
});
