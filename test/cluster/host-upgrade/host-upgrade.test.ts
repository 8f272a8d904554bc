/** Upgrades three hosts under the workload: to broken versions, to a good one while a host dies, back, and past the way back. Needs root on Linux. */
import assert from 'node:assert/strict';
import { mkdir, readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'vitest';
import { readHost } from '../../../infra/directory/host-file.ts';
import { idOfProgram, versionsOf } from '../../../infra/hosts/programs.ts';
import { ensureServerPrograms } from '../../../infra/setup/temporal-server.ts';
import { TEMPORAL_VERSION } from '../../../infra/setup/temporal-versions.ts';
import { VERSION } from '../../../infra/version.ts';
import { UPGRADE_ID } from '../../../services/hosts/upgrade-contract.ts';
import { anotherVersion } from '../../helpers/another-version.ts';
import { eventually } from '../../helpers/eventually.ts';
import { fetchPrograms, HOST_FLAGS, untilWhole } from '../../helpers/host-faults.ts';
import { canCreateHosts, withHosts } from '../../helpers/hosts.ts';
import { lacks, lacksRoot } from '../../helpers/requirements.ts';
import type { TestHost } from '../../helpers/test-host.ts';
import { Workload } from '../../helpers/workload/workload.ts';
import type { Ended } from '../../infra/feitian.ts';

type Version = Parameters<typeof anotherVersion>;
type Scenario = (hosts: readonly TestHost[]) => Promise<void>;

const STEP_MS_MAX = 900_000;
const NEXT_TEMPORAL = `1.${Number(TEMPORAL_VERSION.split('.')[1]) + 1}.0`;

const SCENARIOS: Record<string, Scenario> = {
  async 'a version that cannot replay the running workflows is refused'(hosts) {
    const first = '  const parsed =';
    const changes = { 'workflows/hosts/cluster-upgrade.ts': [first, `await condition(() => false, 1);${first}`] };
    assertEnded(await upgrade(hosts[0]!, ['96.0.0', changes], '--check'), 1, /cannot continue these workflows.*\n +cluster-upgrade/);
    assertAllRun(hosts, VERSION);
  },

  async 'a version that fails on the second host is taken back'(hosts) {
    const start = '  const start = await loadRole(name);';
    const fault = `if (name === 'balancer' && process.env.FEITIAN_NODE === '${(hosts[1] ?? hosts[0]!).name}') throw new Error('a fault');`;
    assertEnded(
      await upgrade(hosts[0]!, ['97.0.0', { 'infra/cli/cluster/load-role.ts': [start, fault + start] }]),
      1,
      /balancer keeps exiting.*\nAll hosts run what they ran before/,
    );
    assertAllRun(hosts, VERSION);
  },

  async 'an upgrade survives the death of the host that started it'(hosts) {
    const [first, last] = [hosts[0]!, hosts.at(-1)!];
    const command = upgrade(first, ['98.0.0']);
    await Promise.race([command, eventually(() => assertAllRun([first], '98.0.0'), STEP_MS_MAX, 500)]);
    await first.kill();
    await command;
    await first.boot();
    await eventually(
      async () => assertEnded(await last.run(['leave', last.name, '--dead']), 1, /an upgrade is running/),
      STEP_MS_MAX,
      10_000,
    );
    await eventually(
      async () => assertEnded(await shown(last, last.program, 'work', 'watch', UPGRADE_ID), 0, /all hosts run 98/),
      STEP_MS_MAX,
      10_000,
    );
    assertAllRun(hosts, '98.0.0');
    for (const host of hosts) assert.deepEqual((await readdir(versionsOf(host))).map(versionOf), [VERSION, '98.0.0']);
  },

  async 'another host takes the cluster back'(hosts) {
    const last = hosts.at(-1)!;
    assertEnded(await shown(last, last.program, 'upgrade', '--rollback'), 0, /all hosts run/);
    assertAllRun(hosts, VERSION);
  },

  async 'a new format and a new Temporal close the way back'(hosts) {
    const first = hosts[0]!;
    const version: Version = [
      '99.0.0',
      {
        'infra/hosts/upgrade/release.ts': ['pangu: {', 'novel: { writes: 1, reads: 1 }, pangu: {'],
        'infra/setup/temporal-versions.ts': [`'${TEMPORAL_VERSION}']`, `'${TEMPORAL_VERSION}', '${NEXT_TEMPORAL}']`],
      },
    ];
    assertEnded(await upgrade(first, version), 1, /add --irreversible/);
    assertEnded(await upgrade(first, version, '--irreversible'), 0, /all hosts run 99/);
    assertEnded(await first.run(['upgrade', '--rollback', '--force']), 1, /cannot read novel data in format 1 and the data of Temporal/);
    assertAllRun(hosts, '99.0.0');
  },
};

test.skipIf(lacksRoot() || lacks('network namespaces', canCreateHosts()))(
  'upgrades of three hosts lose nothing',
  { timeout: 10_800_000 },
  async () => {
    await fetchPrograms();
    await withHosts(3, async (hosts) => {
      await offerNextTemporal(join(hosts.dir, 'bin'), hosts.all);
      await hosts.form({ init: HOST_FLAGS, join: HOST_FLAGS });
      await untilWhole(hosts.all[0]!);
      const workload = await Workload.start(hosts.all);
      try {
        for (const [name, scenario] of Object.entries(SCENARIOS)) {
          console.log(name);
          await untilWhole(hosts.all[0]!);
          await workload.begin();
          await scenario(hosts.all);
          await workload.recovery();
          console.log(`verified: ${JSON.stringify(await workload.verify())}`);
        }
      } finally {
        await workload.stop();
      }
    });
  },
);

/** Puts the present server on PATH under the next version number. So the steps are real, but the schema does not change. */
async function offerNextTemporal(bin: string, hosts: readonly TestHost[]): Promise<void> {
  const { server, sqlTool } = await ensureServerPrograms();
  await mkdir(bin);
  for (const [name, path] of Object.entries({ 'temporal-server': server, 'temporal-sql-tool': sqlTool }))
    await writeFile(join(bin, name), `#!/bin/sh\n[ "$1" = --version ] && exec echo ${name} version ${NEXT_TEMPORAL}\nexec ${path} "$@"\n`, {
      mode: 0o755,
    });
  for (const host of hosts) host.env.PATH = `${process.env.PATH}:${bin}`;
}

/** Deletes the installation afterwards, because no host may depend on it. */
async function upgrade(host: TestHost, version: Version, ...flags: string[]): Promise<Ended> {
  const { program, remove } = await anotherVersion(...version);
  return await shown(host, program, 'upgrade', ...flags).finally(remove);
}

function shown(host: TestHost, program: string, ...args: string[]): Promise<Ended> {
  const { child, ended } = host.spawn([process.execPath, program, ...args]);
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => process.stdout.write(text));
  return ended;
}

function assertEnded({ code, stdout, stderr }: Ended, wanted: number, text: RegExp): void {
  assert.match(stdout + stderr, text);
  assert.equal(code, wanted);
}

const versionOf = (id: string): string => id.slice(0, id.lastIndexOf('-'));

function assertAllRun(hosts: readonly TestHost[], version: string): void {
  for (const { dir, name } of hosts) assert.equal(versionOf(idOfProgram(readHost(dir)!.program)), version, name);
}
