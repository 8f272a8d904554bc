/** A node to be killed while it installs. */
import { joinCluster } from '../../../services/nuwa/client.ts';
import { createPangu } from '../../../services/pangu/client.ts';
import { createTestNode } from './test-node.ts';

const { parent, cluster, nuwaAddress, env, task } = JSON.parse(process.argv[2]!);
const { nuwa, kuafu } = await joinCluster({ cluster, nuwa: [nuwaAddress], creator: 'test', ttlMs: 1_000 });
await createTestNode(parent, { pangu: createPangu({ cluster, kuafu }), nuwa, env }).prepare(task);
