/** The process of replay.ts. */
import { once } from 'node:events';
import proto from '@temporalio/proto';
import { DefaultLogger, Runtime, Worker } from '@temporalio/worker';

const [{ workflowBundle, encoded }] = await once(process, 'message');
Runtime.install({ logger: new DefaultLogger('ERROR') });
const histories = encoded.map(({ workflowId, bytes }) => ({ workflowId, history: proto.temporal.api.history.v1.History.decode(bytes) }));
const errors = [];
for await (const { error } of Worker.runReplayHistories({ workflowBundle }, histories)) errors.push(error ? String(error) : null);
process.send(errors, () => process.exit(0));
