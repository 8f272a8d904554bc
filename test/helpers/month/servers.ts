import { fileURLToPath } from 'node:url';
import { Worker } from '@temporalio/worker';
import { connectWorker } from '../../../infra/temporal/connect-worker.ts';
import { secretsClient } from '../../../services/secrets/client.ts';
import { openCluster } from '../cluster.ts';
import { startOutsideDatabase } from '../outside-databases.ts';
import { shortJobs } from '../short-jobs.ts';
import { CONNECTION, PIPELINE_QUEUE } from './document.ts';

export type Servers = Awaited<ReturnType<typeof startServers>>;

/** Any number of scenarios can share these. */
export async function startServers() {
  const [cluster, database] = await Promise.all([
    openCluster({ nodes: 1, cpuPerNode: 8, memoryMiBPerNode: 8_192 }),
    startOutsideDatabase('postgres'),
  ]);
  await secretsClient(cluster.kuafu, 'local').setConnection({ group: 'default', name: CONNECTION, url: database.url });
  await database.query(`alter database shop set timezone = 'Asia/Shanghai';
    create function reject() returns trigger language plpgsql as $$begin raise check_violation using message = 'closed today'; end$$`);
  const client = await database.connect();
  const { sql, put } = shortJobs(() => cluster);
  let last: ReturnType<typeof client.query> = Promise.resolve([]);
  const postgres: typeof client.query = (text) => (last = last.catch(() => {}).then(() => client.query(text)));
  const connection = await connectWorker(cluster.cluster.info.temporal);
  const workflowsPath = fileURLToPath(new URL('../../fixtures/pipelines/month.ts', import.meta.url));
  const worker = await Worker.create({ connection, taskQueue: PIPELINE_QUEUE, workflowsPath });
  const running = worker.run().finally(() => connection.close());
  async function stop() {
    worker.shutdown();
    await running.finally(() => Promise.all([cluster.stop(), client.end().then(database.stop)]));
  }
  return { cluster, sql, put, postgres, stop };
}
