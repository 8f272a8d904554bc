import { appendFileSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { attemptIndexIn } from '../../../../services/fuxi/tubo/attempt-index.ts';
import { AttemptTable } from '../../../../services/fuxi/tubo/attempt-table.ts';
import { createAttempts } from '../../../../services/fuxi/tubo/ops/attempts.ts';

it('attempts and their owner are listed after a crash in the middle of a line', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'feitian-test-attempts-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const start = () => new AttemptTable(attemptIndexIn(directory));
  const row = { runId: 'run', task: 't', instance: 0, startedAtMs: 0, owner: { user: 'ann', quotaGroup: 'sales' } };
  const first = start();
  first.end(first.begin({ ...row, attempt: 1 }), 'failed');
  first.begin({ ...row, attempt: 2 });
  appendFileSync(join(directory, 'run'), '\n{"runId":');
  const second = start();
  second.end(second.begin({ ...row, attempt: 3 }), 'done');
  for (const table of [second, start()])
    expect((await table.list('run', () => true)).map(({ state }) => state)).toEqual(['failed', 'killed', 'done']);
  expect(start().ownerOf('run')).toEqual(row.owner);
});

it('the first logs of a large run are found, failed attempts first, and those past the limit are counted', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'feitian-test-attempts-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const table = new AttemptTable(attemptIndexIn(directory));
  const row = { runId: 'run', task: 't', attempt: 1, owner: { user: '安娜', quotaGroup: 'sales' } };
  for (let instance = 0; instance < 21_000; instance++)
    table.end(table.begin({ ...row, instance, startedAtMs: instance }), instance === 3 ? 'failed' : 'done');
  mkdirSync(join(directory, 'logs/run/t'), { recursive: true });
  for (const instance of [3, 4, 5]) appendFileSync(join(directory, `logs/run/t/${instance}.1.log`), 'hello');
  const list = (filter: object) => createAttempts(table, join(directory, 'logs'), () => true)({ runId: 'run', ...filter }, {} as never);

  expect(await list({ limit: 2 })).toMatchObject({ attempts: [{ instance: 3, logBytes: 5 }, { instance: 5 }], omittedLogs: 1 });
  expect(await list({ instance: 4 })).toMatchObject({ attempts: [{ state: 'done', logBytes: 5 }], omittedLogs: 0 });
  expect((await table.list('run', () => true)).filter(({ state }) => state === 'done')).toHaveLength(20_999);
});
