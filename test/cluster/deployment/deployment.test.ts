/** Follows docs/deployment.md on hosts with systemd: interrupted commands, a crash of the agent, a reboot, `leave`, and uninstalling. */
import assert from 'node:assert/strict';
import { chmod, mkdtemp, readFile } from 'node:fs/promises';
import { test } from 'vitest';
import { HOST_DIR_DEFAULT } from '../../../infra/directory/host-file.ts';
import { eventually } from '../../helpers/eventually.ts';
import { createHostBridge } from '../../helpers/host-bridge.ts';
import { fetchPrograms } from '../../helpers/host-faults.ts';
import { canCreateHosts } from '../../helpers/hosts.ts';
import { lacks, lacksRoot } from '../../helpers/requirements.ts';
import { SystemdHost } from './systemd-host.ts';

type Hosts = [SystemdHost, SystemdHost, SystemdHost, SystemdHost];

const WAIT_MS = 300_000;

/** Kills a command as soon as it has created a file of the host. */
const interruptedAt = (file: string, command: string): string =>
  `${command} >/dev/null & until [ -e ${HOST_DIR_DEFAULT}/${file} ]; do kill -0 $!; sleep 0.02; done; kill -KILL $!`;

const untilStatus = (host: SystemdHost, summary: string) =>
  eventually(async () => assert.match(await host.type('feitian status || true'), new RegExp(summary)), WAIT_MS);

const pidsOf = async (host: SystemdHost): Promise<{ agent: number; roles: number[] }> => {
  const { pid, processes } = JSON.parse(await host.type(`cat ${HOST_DIR_DEFAULT}/agent.json`));
  return { agent: pid, roles: processes.map((each: { pid: number }) => each.pid) };
};

async function follow([m1, m2, m3, m4]: Hosts): Promise<void> {
  await assert.rejects(m1.type('feitian init --address 10.77.0.9'), /10.77.0.9 is not an address of this host/);
  const init = 'feitian init --address 10.77.0.1 --no-monitoring';
  await m1.type(interruptedAt('keys', init));
  const join = `${/feitian join .*/.exec(await m1.type(init))![0]} --no-monitoring`;
  await m1.type('echo kept | feitian fs put - /kept');
  await m2.type(interruptedAt('keys', join));
  await Promise.all([m2.type(join), m3.type(join)]);
  await untilStatus(m2, '3 hosts; survives the loss of any one');
  console.log('three hosts run, after an interrupted init and join');

  const before = await pidsOf(m2);
  await m2.type(`kill -KILL ${before.agent}; ${join}`);
  assert.deepEqual((await pidsOf(m2)).roles, before.roles);
  console.log('a new agent has adopted the processes');

  assert.deepEqual(await m3.powerOff(), []);
  await m3.boot();
  await untilStatus(m3, '3 hosts; survives the loss of any one');
  console.log('a host is back after a reboot');

  await assert.rejects(m1.type('feitian leave'), /m1 stays in the cluster.*3 replicas/s);
  assert.match(await m4.type(join), /m4 is ready, as a node/);
  assert.match(await m1.type('feitian leave'), /m1 has left/);
  await untilStatus(m4, '3 hosts; survives the loss of any one');
  assert.equal(await m4.type('feitian fs cat /kept'), 'kept\n');
  console.log('the first host has left, and a fourth has its control roles');

  const page = await readFile(new URL('../../../docs/deployment.md', import.meta.url), 'utf8');
  await m1.type(/## Uninstall.*?```sh\n(.*?)```/s.exec(page)![1]!);
  assert.equal(await m1.type('ss -Hltn; nft list tables; ls /etc/feitian'), '');
  console.log('it is uninstalled');
}

test.skipIf(lacksRoot() || lacks('network namespaces', canCreateHosts()))(
  'hosts with systemd follow docs/deployment.md',
  { timeout: 3_600_000 },
  async () => {
    await fetchPrograms();
    const dir = await mkdtemp('/var/tmp/feitian-deployment-');
    await chmod(dir, 0o755);
    const bridge = createHostBridge(dir);
    const hosts = [1, 2, 3, 4].map((number) => new SystemdHost(number, dir, bridge.name));
    console.log(`the files of the hosts are in ${dir}, and stay after a failure`);
    let keepsFiles = true;
    try {
      for (const host of hosts) await host.boot();
      await follow(hosts as Hosts);
      keepsFiles = false;
    } finally {
      await bridge.remove({ keepsFiles });
    }
  },
);
