import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, expect, test } from 'vitest';
import { readClusterInfo } from '../../../infra/directory/cluster-file.ts';
import { clearTestDirectories, newTestDirectory } from '../../helpers/cluster-directories.ts';
import { installCommit } from '../../helpers/release.ts';
import { lacks } from '../../helpers/requirements.ts';
import { upgradeUnderRepository } from '../../helpers/upgraded-repository.ts';
import { COMMAND } from '../../infra/feitian.ts';

afterAll(clearTestDirectories);

test.skipIf(lacks('prometheus') || lacks('psql'))(
  'a local cluster of the last release is upgraded under a repository and an open job, and repeats nothing',
  { timeout: 1_800_000 },
  async () => {
    const dir = await newTestDirectory();
    const directory = await newTestDirectory();
    let program = await installCommit(join(directory, 'release'));
    const env = { ...process.env, FEITIAN_DIR: dir, NO_COLOR: '1' };
    const feitian = async (...args: string[]) =>
      (await promisify(execFile)(process.execPath, [program, ...args], { env }).catch(withOutput)).stdout;
    await feitian('up', '--nodes', '2');

    async function upgrade() {
      program = COMMAND;
      const upgrading = feitian('upgrade', '--wait-for-jobs', '30s');
      const status = () => feitian('status').catch(String);
      const showsPhases = async () => {
        for (const phase of ['but restarts nothing yet', 'and restarts one process at a time'])
          await expect.poll(status, { timeout: 600_000 }).toContain(`an upgrade is running, ${phase}`);
      };
      await Promise.all([upgrading, showsPhases()]);
      expect(await status()).not.toContain('an upgrade is running');
    }
    async function askPrometheus(path: string): Promise<string> {
      const { prometheus } = await readClusterInfo(dir);
      return (await fetch(`${prometheus}${path}`)).text();
    }
    await upgradeUnderRepository({ feitian, upgrade, askPrometheus, address: '127.0.0.1', directory });
  },
);

function withOutput(error: Error & { stdout: string }): never {
  throw new Error(`${error.message}${error.stdout}`);
}
