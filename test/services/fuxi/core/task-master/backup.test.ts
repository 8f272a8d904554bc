import { expect, test } from 'vitest';
import { parseJob } from '../../../../../services/fuxi/core/document/document.ts';
import type { Job } from '../../../../../services/fuxi/core/document/job.ts';
import { linkTables } from '../../../../../services/fuxi/core/document/link-tables.ts';
import { withoutUnaskedBackups } from '../../../../../services/fuxi/core/task-master/backup.ts';

test('a task with one attempt or without any output gets backups only if it asks, and the signed job stays as it was', () => {
  const [run, once, backup] = [{ python: 'a.py#f' }, { maxAttempts: 1 }, { enabled: true }];
  const tasks = {
    read: { run },
    published: { run, input: 'read', output: 'pangu://local/a' },
    once: { run, retry: once, output: 'pangu://local/b' },
    sends: { run },
    asks: { run, retry: once, backup },
  };
  const document = { name: 'job', tasks };
  const { job: parsed } = parseJob(document) as { job: Job };
  const { job: linked } = linkTables(parsed) as { job: Job };
  const withBackups = (job: Job): string[] => Object.keys(tasks).filter((name) => job.tasks[name]!.backup.enabled);
  expect(withBackups(withoutUnaskedBackups(linked))).toEqual(['read', 'published', 'asks']);
  expect(withBackups(parsed)).toEqual(Object.keys(tasks));
});
