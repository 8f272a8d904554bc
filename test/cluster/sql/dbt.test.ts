/** Runs dbt's own adapter tests against a real Postgres and against the SQL port. Each test that passes there must pass here. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { test } from 'vitest';
import { lacks } from '../../helpers/requirements.ts';
import { startServers } from '../../services/odps/postgres/like-postgres/compare.ts';
import { pythonPackages } from '../../services/odps/postgres/python-packages.ts';

const TESTS = fileURLToPath(new URL('dbt/adapter.py', import.meta.url));

test.skipIf(lacks('python3'))("dbt's adapter tests pass at the SQL port", { timeout: 3_600_000 }, async () => {
  const packages = await pythonPackages('dbt-core<1.11', 'dbt-postgres<1.10', 'dbt-tests-adapter', 'pytest');
  const servers = await startServers();
  try {
    const [control, output] = await Promise.all([runTests(packages, servers.postgresUrl), runTests(packages, servers.feitianUrl)]);
    const [expected, passed] = [passedIn(control), passedIn(output)];
    console.log(`Postgres:\n${control}\nFeitian:\n${output}`);
    assert.notEqual(expected.length, 0);
    assert.deepEqual(
      expected.filter((name) => !passed.includes(name)),
      [],
    );
  } finally {
    await servers.stop();
  }
});

const passedIn = (output: string): string[] => output.match(/(?<=^PASSED .*?::)\S+/gm) ?? [];

async function runTests(packages: string, url: string): Promise<string> {
  const { port, username, password, pathname } = new URL(url);
  const cwd = await mkdtemp(join(tmpdir(), 'feitian-test-dbt-'));
  const env = {
    ...process.env,
    PYTHONPATH: packages,
    DO_NOT_TRACK: '1',
    POSTGRES_TEST_PORT: port,
    POSTGRES_TEST_USER: username,
    POSTGRES_TEST_PASS: password,
    POSTGRES_TEST_DATABASE: pathname.slice(1),
  };
  const args = [
    '-B',
    '-m',
    'pytest',
    '-q',
    '-rpfE',
    '--tb=short',
    '--disable-warnings',
    `--rootdir=${cwd}`,
    `--basetemp=${cwd}/projects`,
    TESTS,
  ];
  return text(spawn('python3', args, { cwd, env, stdio: ['ignore', 'pipe', 'inherit'] }).stdout).finally(() =>
    rm(cwd, { recursive: true }),
  );
}
