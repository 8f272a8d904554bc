/** Two cores stand in for many hosts: cgroups hold each node, and the worker, to the same small share of a core. It needs root on Linux. */
import { existsSync } from 'node:fs';
import { mkdir, rmdir, writeFile } from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';
import { FUXI_MASTER_SERVICE } from '../../../services/fuxi/contract.ts';
import { fuxiMasterService } from '../../../services/fuxi/master-contract.ts';
import { openCluster, type TestCluster } from '../../helpers/cluster.ts';
import type { BenchOptions, Row } from '../main.ts';
import { median } from '../nuwa/rounds.ts';
import { runJob, storeTables } from './work.ts';

/** A cgroup may use this much CPU time in each period of 100 ms. Eight nodes and the worker then leave a little for Temporal, Postgres and the masters. */
const QUOTA_MICROSECONDS = 20_000;
const IS_V1 = existsSync('/sys/fs/cgroup/cpu/cpu.cfs_quota_us');
const QUERIES = ['filter', 'large join'];

export async function moreNodes(options: Required<BenchOptions>): Promise<Row[]> {
  const [eight, two] = [await secondsOn(8, options), await secondsOn(2, options)];
  return QUERIES.map((query, i) => ({
    what: `${query}, on nodes with a fifth of a core`,
    figures: { 'seconds on 2': two[i]!, 'seconds on 8': eight[i]!, 'times as fast': two[i]! / eight[i]! },
  }));
}

async function untilQuotasAreReported({ kuafu }: TestCluster): Promise<void> {
  const master = kuafu.service(fuxiMasterService, `nuwa://local/${FUXI_MASTER_SERVICE}/`);
  while ((await master.nodes({})).nodes.some(({ coreLimits = {} }) => Math.min(...Object.values(coreLimits)) >= 1)) await delay(1_000);
}

async function secondsOn(nodes: number, { rounds, scale, say }: Required<BenchOptions>): Promise<number[]> {
  const test = await openCluster({ nodes, cpuPerNode: 1, memoryMiBPerNode: 2_048, together: false });
  const groups = new Set<string>();
  try {
    await storeTables(test, scale);
    for (const { role, node, pid } of test.cluster.info.processes) {
      if (!node && role !== 'worker') continue;
      const group = `/sys/fs/cgroup/${IS_V1 ? 'cpu/' : ''}feitian-bench-${node ?? role}`;
      groups.add(group);
      await mkdir(group, { recursive: true });
      await writeFile(`${group}/${IS_V1 ? 'cpu.cfs_quota_us' : 'cpu.max'}`, `${QUOTA_MICROSECONDS}`);
      await writeFile(`${group}/cgroup.procs`, `${pid}`);
    }
    await untilQuotasAreReported(test);
    const times = QUERIES.map((): number[] => []);
    for (let round = 0; round < rounds; round++)
      for (const [i, query] of QUERIES.entries()) times[i]!.push((await runJob(test, query, scale, say)).seconds);
    return times.map(median);
  } finally {
    await test.stop();
    for (const group of groups) await rmdir(group);
  }
}
