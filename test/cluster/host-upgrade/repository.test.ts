import { join } from 'node:path';
import { expect } from 'vitest';
import { monitoringUrl } from '../../../infra/hosts/monitoring.ts';
import { VERSION } from '../../../infra/version.ts';
import { HOST_FLAGS, untilWhole } from '../../helpers/host-faults.ts';
import { upgradeUnderRepository } from '../../helpers/upgraded-repository.ts';
import { COMMAND } from '../../infra/feitian.ts';
import { assertAllRun, assertEnded, installRelease, shown, testOnHosts } from './upgrades.ts';

const MONITORED = HOST_FLAGS.filter((flag) => flag !== '--no-monitoring');

testOnHosts('three hosts of the last release are upgraded under a repository and an open job, and repeat nothing', 3, async (hosts) => {
  const first = hosts.all[0]!;
  await installRelease(hosts);
  await hosts.form({ init: MONITORED, join: MONITORED });
  await untilWhole(first);

  async function upgrade() {
    await untilWhole(first);
    first.program = COMMAND;
    const upgrading = shown(first, COMMAND, 'upgrade', '--wait-for-jobs', '1s');
    const status = async () => (await first.run(['status'])).stdout;
    await expect.poll(status, { timeout: 600_000, interval: 10_000 }).toContain('an upgrade or its rollback is running');
    assertEnded(await upgrading, 0, /all hosts run/);
    assertAllRun(hosts.all, VERSION);
    expect(await status()).not.toContain('an upgrade');
  }
  /** Only hosts reach Prometheus. */
  const askPrometheus = (path: string) => first.shell(`curl -s --noproxy '*' ${monitoringUrl(first, 'prometheus')}${path}`);
  const feitian = (...args: string[]) => first.feitian(...args);
  await upgradeUnderRepository({ feitian, upgrade, askPrometheus, address: hosts.address, directory: join(hosts.dir, 'team') });
});
