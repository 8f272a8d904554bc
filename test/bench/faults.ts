import { setTimeout as delay } from 'node:timers/promises';
import { openCluster, resultOf, type TestCluster } from '../helpers/cluster.ts';
import type { Row } from './main.ts';

/**
 * How much longer a job takes when nodes are slow, fail, or break programs. The instances only sleep, so that many nodes fit on one host. A slow node takes
 * ten times as long for each. Fuxi's authors published 16 % and 20 % for faults on 5 % and 10 % of 300 nodes.
 */
interface Faults {
  slow?: string[];
  /** Every program fails there. */
  broken?: string[];
  /** It stops for good when a third of the clean time has passed. */
  down?: string;
}

const INSTANCE_SECONDS = 1;

export async function run({ quick, say }: { quick: boolean; say: (line: string) => void }): Promise<Row[]> {
  return [
    ...(await compare({ nodes: 4, cpuPerNode: 2, seconds: quick ? 20 : 60 }, { 'one node ten times slower': { slow: ['node-4'] } }, say)),
    ...(await compare(
      { nodes: 20, cpuPerNode: 1, seconds: quick ? 30 : 150 },
      {
        'faults on 5 % of the nodes': { slow: ['node-20'] },
        'faults on 10 % of the nodes': { broken: ['node-19'], down: 'node-20' },
      },
      say,
    )),
  ];
}

/** `seconds`: how long the job takes at least, if all containers are always busy. */
async function compare(
  { nodes, cpuPerNode, seconds }: { nodes: number; cpuPerNode: number; seconds: number },
  cases: Record<string, Faults>,
  say: (line: string) => void,
): Promise<Row[]> {
  say(`starting ${nodes} nodes …`);
  const cluster = await openCluster({ nodes, cpuPerNode, memoryMiBPerNode: 1024 });
  const instances = (nodes * cpuPerNode * seconds) / INSTANCE_SECONDS;
  const figures: Record<string, number> = {};
  try {
    await sleepers(cluster, nodes * cpuPerNode, {}); // starts the containers' processes
    const clean = await sleepers(cluster, instances, {});
    figures['seconds without faults'] = clean;
    figures['part of the time in which containers run programs'] = seconds / clean;
    for (const [name, faults] of Object.entries(cases)) {
      say(`${name} …`);
      const { down } = faults;
      const stopped = down === undefined ? undefined : delay((clean * 1_000) / 3).then(() => cluster.cluster.holdNode(down));
      const took = await sleepers(cluster, instances, faults);
      await stopped;
      figures[`seconds with ${name}`] = took;
      figures[`ratio with ${name}`] = took / clean;
    }
    return [{ what: `${instances} instances of ${INSTANCE_SECONDS} s on ${nodes} nodes`, figures }];
  } finally {
    await cluster.stop();
  }
}

/** @returns seconds */
async function sleepers(cluster: TestCluster, instances: number, { slow = [], broken = [] }: Faults): Promise<number> {
  const cases = [...slow.map((node) => `${node}) exec sleep ${10 * INSTANCE_SECONDS};;`), ...broken.map((node) => `${node}) exit 1;;`)];
  const command = ['sh', '-c', `case $FEITIAN_NODE in ${cases.join(' ')} *) exec sleep ${INSTANCE_SECONDS};; esac`];
  const startedMs = performance.now();
  await resultOf(await cluster.submit({ name: 'sleepers', tasks: { sleep: { run: { command }, instances, retry: { maxAttempts: 10 } } } }));
  return (performance.now() - startedMs) / 1_000;
}
