/** What the gate costs: 100 small jobs that a member starts through it, beside the same jobs started at Temporal itself, on one secure cluster. */
import type { Client } from '@temporalio/client';
import { connectClient } from '../../infra/temporal/connect.ts';
import { newId } from '../../services/base/ids.ts';
import { FEITIAN_QUEUE } from '../../services/fuxi/contract.ts';
import { gateEnvironment } from '../helpers/gate-environment.ts';
import { openSecureCluster } from '../helpers/secure-cluster.ts';
import type { BenchOptions, Row } from './main.ts';
import { secondsByPart } from './parts-of-cluster.ts';
import { putInput, SMALL_JOBS } from './small-jobs.ts';

async function secondsOf(client: Client, jobs: number): Promise<number> {
  const startMs = performance.now();
  const runJob = (): Promise<unknown> => {
    const job = JSON.parse(JSON.stringify(SMALL_JOBS.commands()).replaceAll('/bench/', '/teams/sales/bench/'));
    return client.workflow.execute('fuxiJob', {
      taskQueue: FEITIAN_QUEUE,
      workflowId: newId('job'),
      args: [{ ...job, user: 'ann', quotaGroup: 'sales' }],
    });
  };
  await Promise.all(Array.from({ length: jobs }, runJob));
  return (performance.now() - startMs) / 1000;
}

export async function run({ quick, rounds = quick ? 1 : 2, say }: BenchOptions): Promise<Row[]> {
  const jobs = quick ? 10 : 100;
  const cluster = await openSecureCluster({ nodes: 2, cpuPerNode: 2 });
  const direct = await connectClient({ address: (await gateEnvironment(cluster)).TEMPORAL_ADDRESS!, namespace: 'default' });
  try {
    await putInput(cluster);
    await cluster.pangu.rename('/bench', '/teams/sales/bench');
    const clients = { direct, gate: cluster.ann.temporal };
    await secondsOf(clients.gate, jobs / 2); // warms up
    const mean = { direct: 0, gate: 0 };
    // The gate's share of the CPU time varies less between runs than the ratio of times does.
    const cpu = { gate: 0, all: 0 };
    for (let round = 0; round < rounds; round++)
      for (const way of round % 2 ? (['gate', 'direct'] as const) : (['direct', 'gate'] as const)) {
        const before = secondsByPart(cluster);
        const seconds = await secondsOf(clients[way], jobs);
        for (const [part, after] of way === 'gate' ? secondsByPart(cluster) : []) {
          const used = after - (before.get(part) ?? 0);
          cpu.all += used;
          if (part === 'gate') cpu.gate += used;
        }
        say(`round ${round + 1}, ${way}: ${seconds.toFixed(2)} s`);
        mean[way] += seconds / rounds;
      }
    return [
      {
        what: `${jobs} small jobs`,
        figures: {
          'direct s': mean.direct.toFixed(2),
          'gate s': mean.gate.toFixed(2),
          ratio: (mean.gate / mean.direct).toFixed(3),
          "gate's CPU %": ((100 * cpu.gate) / cpu.all).toFixed(1),
        },
      },
    ];
  } finally {
    await direct.connection.close();
    await cluster.stop();
  }
}
