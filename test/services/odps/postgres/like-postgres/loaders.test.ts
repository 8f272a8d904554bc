import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { lacks } from '../../../../helpers/requirements.ts';
import { pythonPackages } from '../python-packages.ts';
import { startServers } from './compare.ts';

const SCRIPT = fileURLToPath(new URL('loaders.py', import.meta.url));

test('ADBC and psycopg load and read what they do in a real Postgres', { timeout: 300_000 }, async ({ skip }) => {
  const PYTHONPATH = await pythonPackages('adbc-driver-postgresql', 'pyarrow', 'psycopg[binary]>=3.3').catch(() => undefined);
  skip(lacks('Python drivers for Postgres', PYTHONPATH !== undefined));
  const { postgresUrl, feitianUrl, stop } = await startServers();
  onTestFinished(stop);
  const outputOf = async (url: string) =>
    (await promisify(execFile)('python3', [SCRIPT, url], { env: { ...process.env, PYTHONPATH } })).stdout;
  expect(await outputOf(feitianUrl)).toBe(await outputOf(postgresUrl));
});
