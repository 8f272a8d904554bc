import { chmod, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { databasePrograms } from '../../../infra/setup/database-programs.ts';
import { startsPoolingReplication } from '../../../services/rds/core/change.ts';
import { shop } from './core/records.ts';

test('only a change that brings a pool and a replication user together needs a newer PgBouncer', () => {
  const users = { capture: { access: 'replication', password: 0 } } as const;
  const both = shop({ pool: true, users });
  expect([shop({ users }), shop({ pool: true }), shop()].map((before) => startsPoolingReplication(before, both))).toEqual([
    true,
    true,
    true,
  ]);
  expect([shop({ users }), shop({ pool: true }), both].map((after) => startsPoolingReplication(both, after))).toEqual([
    false,
    false,
    false,
  ]);
});

test('replication connections need PgBouncer 1.23, and other connections 1.21', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'feitian-test-pgbouncer-'));
  onTestFinished(async () => {
    vi.unstubAllEnvs();
    await rm(directory, { recursive: true });
  });
  await chmod(directory, 0o755);
  vi.stubEnv('PATH', `${directory}:${process.env.PATH}`);
  const path = join(directory, 'pgbouncer');
  const found = async (version: string, poolsReplication: boolean): Promise<string> => {
    await writeFile(path, `#!/bin/sh\necho PgBouncer ${version}\n`, { mode: 0o755 });
    return await databasePrograms('n1').pgbouncer({ poolsReplication }).catch(String);
  };
  expect([await found('1.22.1', false), await found('1.23.1', true)]).toEqual([path, path]);
  // This host may have a newer one too.
  expect(await found('1.22.1', true)).toMatch(/n1 needs PgBouncer 1\.23 .*--access replication|^\/(?!.*feitian-test)/);
});
