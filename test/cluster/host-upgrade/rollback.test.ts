import assert from 'node:assert/strict';
import { readAgentRecord } from '../../../infra/hosts/agent-record.ts';
import { VERSION } from '../../../infra/version.ts';
import { reportOf } from '../../helpers/host-faults.ts';
import { assertAllRun, assertEnded, shown, testOnHosts, underWorkload, upgrade } from './upgrades.ts';

testOnHosts('three hosts go back by themselves and by command, lose nothing, and keep their Postgres and Temporal', 3, async (hosts) => {
  const [first, second, last] = [hosts.all[0]!, hosts.all[1]!, hosts.all[2]!];
  const engines = async () => ({
    primary: (await reportOf(first)).hosts.find(({ duties }) => duties.includes('Postgres primary'))!.name,
    pids: hosts.all.map(({ dir }) =>
      readAgentRecord(dir)!.processes.flatMap(({ name, pid }) => (/^(postgres|temporal)$/.test(name) ? pid : [])),
    ),
  });
  const keepingEngines = (step: () => Promise<void>) => async () => {
    const before = await engines();
    await step();
    assert.deepEqual(await engines(), before);
  };
  await underWorkload(hosts, {
    'a version that fails on the second host is taken back': keepingEngines(async () => {
      const start = '  const start = await loadRole(name);';
      const fault = `if (name === 'balancer' && process.env.FEITIAN_NODE === '${second.name}') throw new Error('a fault');`;
      const ended = await upgrade(first, ['97.0.0', { 'infra/cli/cluster/load-role.ts': [start, fault + start] }]);
      assertEnded(ended, 1, /balancer keeps exiting.*a fault.*\nAll hosts run what they ran before/s);
      assertAllRun(hosts.all, VERSION);
    }),

    'a good version is kept': keepingEngines(async () => {
      assertEnded(await upgrade(first, ['98.0.0']), 0, /all hosts run 98/);
      assertAllRun(hosts.all, '98.0.0');
    }),

    'another host takes the cluster back': keepingEngines(async () => {
      assertEnded(await shown(last, last.program, 'upgrade', '--rollback'), 0, /all hosts run/);
      assertAllRun(hosts.all, VERSION);
    }),
  });
});
