/** Three hosts from `init` and `join`, of which any one may die. The tests follow each other. `npm run soak -- hosts` adds a power failure and a replacement. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { expectPrimaryPastRouter } from '../../helpers/database-addresses.ts';
import { FAULTS, fetchPrograms, HOST_FLAGS, HostFaults, lateOf, shuffled, untilWhole } from '../../helpers/host-faults.ts';
import { canCreateHosts, TestHosts } from '../../helpers/hosts.ts';
import { lacks, lacksRoot } from '../../helpers/requirements.ts';
import { seededRandom } from '../../helpers/seeded-random.ts';
import { RUN_SEED } from '../../helpers/seeds.ts';
import type { TestHost } from '../../helpers/test-host.ts';
import { DATABASE } from '../../helpers/workload/app.ts';
import { keysSuite } from './hosts-keys.suite.ts';

/** A new computer builds Temporal's server first. */
const FETCH_MS_MAX = 2_400_000;

describe.skipIf(lacksRoot() || lacks('network namespaces', canCreateHosts()))('three hosts', { timeout: 900_000 }, () => {
  const random = seededRandom(RUN_SEED);
  let hosts: TestHosts;
  let hasFailed = false;

  beforeAll(async () => {
    await fetchPrograms();
    hosts = await TestHosts.create(3);
  }, FETCH_MS_MAX);
  afterEach(({ task }) => {
    hasFailed ||= task.result?.state === 'fail';
  });
  afterAll(() => hosts?.remove({ keepsLogs: hasFailed }));

  it('finish a job within 5 minutes of being bare', { timeout: 300_000 }, async () => {
    await hosts.form({ init: HOST_FLAGS, join: HOST_FLAGS });
    const file = join(hosts.dir, 'first.json');
    await writeFile(file, JSON.stringify({ name: 'first', tasks: { greet: { run: { command: ['echo', 'hello'] }, output: '/first' } } }));
    await hosts.all[2]!.feitian('job', 'submit', file, '--wait');
    expect(await hosts.all[1]!.feitian('fs', 'cat', '/first/part-00000')).toBe('hello\n');
    expect((await untilWhole(hosts.all[0]!)).summary).toBe('3 hosts; survives the loss of any one');
  });

  keysSuite(() => hosts);

  describe('under a workload', () => {
    const harmed = new Set<TestHost>();
    let cluster: HostFaults;
    let hasFailedOver = false;
    beforeEach(({ skip }) => skip(hasFailed));
    afterAll(() => cluster?.workload.stop());

    it('answer at every host', async () => {
      cluster = await HostFaults.start(hosts, console.log);
      await cluster.workload.recovery();
    });

    it.each(shuffled(FAULTS, random))('%s: the others answer within a minute, and nothing is lost', async (fault) => {
      const report = await untilWhole(hosts.all[0]!);
      const primary = report.hosts.find(({ duties }) => duties.includes('Postgres primary'))!;
      const left = hosts.all.filter((host) => !harmed.has(host));
      const host = left.find(({ name }) => name === primary.name) ?? left[0]!;
      harmed.add(host);
      const directUrl = hasFailedOver ? '' : (await host.feitian('rds', 'url', DATABASE, '--direct')).trim();
      expect(lateOf(await cluster.takeAway(host, fault))).toEqual([]);
      // The URL begins with the primary. Each host fails once, so one of the faults hits it.
      if (directUrl.includes(`@${host.address}:`)) {
        const others = hosts.all.filter((other) => other !== host);
        await expectPrimaryPastRouter(others, DATABASE, directUrl);
        hasFailedOver = true;
      }
      await cluster.bringBack();
    });
  });
});
