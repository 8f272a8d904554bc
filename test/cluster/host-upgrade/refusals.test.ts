import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from 'vitest';
import { ensureServerPrograms } from '../../../infra/setup/temporal-server.ts';
import { TEMPORAL_VERSION } from '../../../infra/setup/temporal-versions.ts';
import { VERSION } from '../../../infra/version.ts';
import { HOST_FLAGS } from '../../helpers/host-faults.ts';
import type { TestHost } from '../../helpers/test-host.ts';
import { COMMAND } from '../../infra/feitian.ts';
import { assertAllRun, assertEnded, installRelease, testOnHosts, upgrade, type Version } from './upgrades.ts';

const NEXT_TEMPORAL = `1.${Number(TEMPORAL_VERSION.split('.')[1]) + 1}.0`;

const sql = async (host: TestHost, text: string) => (await host.feitian('sql', '--csv', '-e', text)).trim().split('\n').at(-1);
const CREATE = 'create table t as select range as id, md5(range::text) as text from range(100000)';

testOnHosts('a version that cannot replay the running workflows is refused', 1, async ({ all }) => {
  await all[0]!.init(...HOST_FLAGS);
  const first = '  const parsed =';
  const changes = { 'workflows/hosts/cluster-upgrade.ts': [first, `await condition(() => false, 1);${first}`] };
  assertEnded(await upgrade(all[0]!, ['96.0.0', changes], '--check'), 1, /cannot continue these workflows.*\n +cluster-upgrade/);
  assertAllRun(all, VERSION);
});

testOnHosts('a new format and a new Temporal close the way back', 1, async ({ all, dir }) => {
  const host = all[0]!;
  await offerNextTemporal(join(dir, 'bin'), all);
  await host.init(...HOST_FLAGS);
  await sql(host, CREATE);
  const version: Version = [
    '99.0.0',
    {
      'infra/hosts/upgrade/release.ts': ['pangu: {', 'novel: { writes: 1, reads: 1 }, pangu: {'],
      'infra/setup/temporal-versions.ts': [`'${TEMPORAL_VERSION}']`, `'${TEMPORAL_VERSION}', '${NEXT_TEMPORAL}']`],
    },
  ];
  assertEnded(await upgrade(host, version), 1, /add --irreversible/);
  assertEnded(await upgrade(host, version, '--irreversible'), 0, /all hosts run 99/);
  assertEnded(await host.run(['upgrade', '--rollback', '--force']), 1, /cannot read novel data in format 1 and the data of Temporal/);
  assertAllRun(all, '99.0.0');
  expect(await sql(host, 'select count(text) from t')).toBe('100000');
});

testOnHosts('hosts of a release before the last one are refused', 1, async (hosts) => {
  const host = hosts.all[0]!;
  await installRelease(hosts, '450234e2');
  await host.init(...HOST_FLAGS);
  await sql(host, CREATE);
  host.program = COMMAND;
  await expect(host.feitian('upgrade', '--irreversible')).rejects.toThrow('Upgrade the hosts to 0.5.0 first');
  assertAllRun([host], '0.3.0');
});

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
