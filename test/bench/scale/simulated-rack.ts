/** A process with the nodes of one rack. Each has a real session in Nuwa and Tubo's real activities. Its programs run until the parent says `finish`. */
import { once } from 'node:events';
import { Worker } from '@temporalio/worker';
import { type BatchRunner, KeptBatches } from '../../../activities/fuxi/run/kept-batches.ts';
import { createResumeBatch, createRunBatch } from '../../../activities/fuxi/run/run-batch.ts';
import { commandIdentity } from '../../../infra/connect/identity.ts';
import { connectWorker } from '../../../infra/temporal/connect-worker.ts';
import { prepareRuntime } from '../../../infra/temporal/runtime.ts';
import { createWorkflowPort } from '../../../infra/temporal/workflow-port.ts';
import { silentLogger } from '../../../services/base/log.ts';
import { TUBO_SERVICE, tuboQueue } from '../../../services/fuxi/contract.ts';
import { attributesOf } from '../../../services/fuxi/core/pool/registration.ts';
import { joinCluster } from '../../../services/nuwa/client.ts';

const { info, rack, nodes, slots } = JSON.parse(process.argv[2]!);
process.on('disconnect', () => process.kill(process.pid, 'SIGKILL'));
const finished = once(process, 'message');

const runBatch: BatchRunner['runBatch'] = async ({ attempts }, { signal, heartbeat }) => {
  process.send!({ started: attempts.length });
  const beat = setInterval(() => heartbeat({ done: 0, of: attempts.length }), 1_000);
  await Promise.race([finished, once(signal, 'abort')]);
  clearInterval(beat);
  if (signal.aborted) return { results: [] };
  process.send!({ done: attempts.map(({ instance }) => instance) });
  return {
    results: attempts.map(({ instance, attempt }) => ({
      instance,
      attempt,
      ok: true,
      ms: 600_000,
      bytesIn: 0,
      bytesOut: 0,
      recordsIn: 0,
      recordsOut: 0,
    })),
  };
};

await prepareRuntime(silentLogger);
const [{ isRunning }, identity] = [await createWorkflowPort(info.temporal), await commandIdentity(info)];
for (let i = 0; i < nodes; i++) {
  const node = `${rack}-${i}`;
  const { nuwa } = await joinCluster({ cluster: info.name, nuwa: info.nuwa.kuafu, creator: node, identity });
  const batches = new KeptBatches(
    { runBatch, liveSession: () => (nuwa.session.state === 'live' ? nuwa.session.id : undefined) },
    isRunning,
  );
  const worker = await Worker.create({
    connection: await connectWorker(info.temporal),
    namespace: info.temporal.namespace,
    taskQueue: tuboQueue(node),
    activities: { runBatch: createRunBatch(batches), resumeBatch: createResumeBatch(batches) },
    maxConcurrentActivityTaskPolls: 5,
    maxHeartbeatThrottleInterval: '1 second',
  });
  void worker.run();
  const attributes = { cpu: slots, memoryMiB: 65_536, ...attributesOf({}, { simulated: 'yes' }) };
  await nuwa.register(TUBO_SERVICE, node, { address: 'tcp://127.0.0.1:1', node, rack, pid: process.pid, attributes });
}
process.send!({});
