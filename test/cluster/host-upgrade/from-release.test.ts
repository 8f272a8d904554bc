import assert from 'node:assert/strict';
import { readdir } from 'node:fs/promises';
import { versionsOf } from '../../../infra/hosts/programs.ts';
import { VERSION } from '../../../infra/version.ts';
import { UPGRADE_ID } from '../../../services/hosts/upgrade-contract.ts';
import { eventually } from '../../helpers/eventually.ts';
import { LAST_RELEASE } from '../../helpers/release.ts';
import { COMMAND } from '../../infra/feitian.ts';
import { assertAllRun, assertEnded, installRelease, shown, testOnHosts, underWorkload, versionOf } from './upgrades.ts';

const STEP_MS_MAX = 900_000;
const POLL_MS = 10_000;

testOnHosts('three hosts of the last release are upgraded while one dies, are taken back, and lose nothing', 3, async (hosts) => {
  const [first, last] = [hosts.all[0]!, hosts.all[2]!];
  await installRelease(hosts);
  await underWorkload(hosts, {
    async 'the upgrade survives the death of the host that has started it'() {
      const command = shown(first, COMMAND, 'upgrade');
      await Promise.race([command, eventually(() => assertAllRun([first], VERSION), STEP_MS_MAX, 500)]);
      await first.kill();
      await command;
      await first.boot();
      const leave = async () => assertEnded(await last.run(['leave', last.name, '--dead']), 1, /an upgrade is running/);
      await eventually(leave, STEP_MS_MAX, POLL_MS);
      const watch = async () => assertEnded(await shown(last, COMMAND, 'work', 'watch', UPGRADE_ID), 0, /all hosts run/);
      await eventually(watch, STEP_MS_MAX, POLL_MS);
      assertAllRun(hosts.all, VERSION);
      for (const host of hosts.all) assert.deepEqual((await readdir(versionsOf(host))).map(versionOf), [LAST_RELEASE.version, VERSION]);
    },

    async 'the rollback begins once the jobs of the new version have ended'() {
      let ended = await shown(last, COMMAND, 'upgrade', '--rollback');
      while (ended.stderr.concat(ended.stdout).includes('cannot continue these workflows'))
        ended = await shown(last, COMMAND, 'upgrade', '--rollback');
      assertEnded(ended, 0, /all hosts run/);
      assertAllRun(hosts.all, LAST_RELEASE.version);
    },
  });
});
