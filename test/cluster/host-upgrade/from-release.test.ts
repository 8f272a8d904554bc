/** Upgrades hosts of the last release to this version, and takes them back. Needs root on Linux. */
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

const onHosts = test.skipIf(lacksRoot() || lacks('network namespaces', canCreateHosts()));

onHosts('the way back is open until the first deletion vector is written', { timeout: 3_600_000 }, async () => {
  await fetchPrograms();
  await withHosts(1, async (hosts) => {
    const host = hosts.all[0]!;
    const sql = async (text: string) => (await host.feitian('sql', '--csv', '-e', text)).trim().split('\n').at(-1);
    host.program = await installRelease(join(hosts.dir, 'release'));
    await host.init(...HOST_FLAGS);
    await sql('create table t as select range as id, md5(range::text) as text from range(100000)');
    host.program = COMMAND;
    await host.feitian('upgrade');
    await host.feitian('upgrade', '--rollback', '--check');

    await sql('delete from t where id = 7');
    await expect(host.feitian('upgrade', '--rollback')).rejects.toThrow('cannot read tables data in format 2');
    expect(await sql('select count(text) from t')).toBe('99999');
  });
});

onHosts(
  'three hosts are upgraded and taken back under a workload with jobs and a schedule, and lose nothing',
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
