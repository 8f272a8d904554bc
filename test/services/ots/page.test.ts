import { execFile, spawnSync } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, expect, it } from 'vitest';
import { lacks } from '../../helpers/requirements.ts';
import { SECRET, withFrontend } from './frontend-under-test.ts';
import { tableOf } from './tables-for-tests.ts';

const front = await withFrontend();
afterAll(front.close);
await front.client.createTable(tableOf('carts'));

const page = await readFile(new URL('../../../docs/key-value-tables.md', import.meta.url), 'utf8');
const programIn = (language: string): string => new RegExp(`^\`\`\`${language}\n(.*?)^\`\`\`$`, 'ms').exec(page)![1]!;
const env = {
  PATH: process.env.PATH,
  HOME: process.env.HOME,
  AWS_ENDPOINT_URL_DYNAMODB: front.endpoint,
  AWS_REGION: 'local',
  AWS_DEFAULT_REGION: 'local',
  AWS_ACCESS_KEY_ID: 'admin',
  AWS_SECRET_ACCESS_KEY: SECRET,
};
const printedBy = async (command: string, ...args: string[]): Promise<string> =>
  (await promisify(execFile)(command, args, { env, cwd: fileURLToPath(new URL('.', import.meta.url)) })).stdout;

it('the TypeScript program of the manual prints what it says', async () => {
  expect(await printedBy(process.execPath, '--input-type=module', '-e', programIn('ts'))).toBe('20.05\n');
});

const python = ['python3', '/usr/bin/python3'].find((each) => spawnSync(each, ['-c', 'import boto3'], { env }).status === 0);

it.skipIf(lacks('boto3', python !== undefined))('the Python program of the manual prints what it says', async () => {
  expect(await printedBy(python!, '-c', programIn('python'))).toBe("['milk', 'tea']\n");
});
