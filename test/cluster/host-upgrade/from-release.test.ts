/** Upgrades three hosts of the last release to this version under the workload, which has jobs and a schedule, and back. Needs root on Linux. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { readHost } from '../../../infra/directory/host-file.ts';
import { fetchPrograms, HOST_FLAGS, untilWhole } from '../../helpers/host-faults.ts';
import { canCreateHosts, withHosts } from '../../helpers/hosts.ts';
import { lacks, lacksRoot } from '../../helpers/requirements.ts';
import { Workload } from '../../helpers/workload/workload.ts';
import { COMMAND } from '../../infra/feitian.ts';
import { ROOT } from '../../runner/paths.ts';

const RELEASE = '450234e2';

/** @returns its entry point */
async function installRelease(directory: string): Promise<string> {
  const script = `umask 022; mkdir "$1"; git archive ${RELEASE} | tar -xC "$1"; cd "$1"; npm ci --omit=dev --ignore-scripts`;
  await promisify(execFile)('sh', ['-ec', script, 'sh', directory], { cwd: ROOT });
  return join(directory, 'infra/bin/feitian.mjs');
}

test.skipIf(lacksRoot() || lacks('network namespaces', canCreateHosts()))(
  'hosts of the last release are upgraded and taken back, and lose nothing',
  { timeout: 7_200_000 },
  async () => {
    await fetchPrograms();
    await withHosts(3, async (hosts) => {
      const first = hosts.all[0]!;
      const released = await installRelease(join(hosts.dir, 'release'));
      for (const host of hosts.all) host.program = released;
      await hosts.form({ init: HOST_FLAGS, join: HOST_FLAGS });
      await untilWhole(first);
      const programs = (): string[] => hosts.all.map(({ dir }) => readHost(dir)!.program);
      const before = programs();
      const workload = await Workload.start(hosts.all);
      async function upgrade(...flags: string[]): Promise<void> {
        console.log(await first.feitian('upgrade', ...flags));
        await workload.recovery();
        console.log(`verified: ${JSON.stringify(await workload.verify())}`);
        await untilWhole(first);
      }
      try {
        first.program = COMMAND;
        // Only for the upgrade: a job that begins between the two must end before the rollback.
        await workload.begin();
        await upgrade();
        for (const program of programs()) expect(before).not.toContain(program);
        await upgrade('--rollback');
        expect(programs()).toEqual(before);
      } finally {
        await workload.stop();
      }
    });
  },
);
