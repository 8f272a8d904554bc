import { appendFileSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { attemptIndexIn } from '../../../../services/fuxi/tubo/attempt-index.ts';
import { AttemptTable } from '../../../../services/fuxi/tubo/attempt-table.ts';

it('attempts and their owner are listed after a crash in the middle of a line', () => {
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
  for (const table of [second, start()]) expect(table.list('run').map(({ state }) => state)).toEqual(['failed', 'killed', 'done']);
  expect(start().ownerOf('run')).toEqual(row.owner);
});
