import type { Client, WorkflowHandle } from '@temporalio/client';
import type { Command } from 'commander';
import { shellWord } from '../../../services/base/shell-words.ts';
import { NODES_WORKFLOWS } from '../../../services/dayu/nodes-contract.ts';
import { PANGU_WORKFLOWS } from '../../../services/pangu/work-contract.ts';
import { onCluster } from '../../connect/cluster.ts';
import { panguMasterOf } from '../../connect/pangu-master.ts';
import { withTemporal } from '../../connect/temporal.ts';
import { OPEN_WORKFLOWS_QUERY } from '../../temporal/running-workflows.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { withWaitNotice } from '../../terminal/wait-notice.ts';
import { verb } from '../shared/verb.ts';

/** Timeout for asking a workflow which nodes it drains. A query hangs while no worker runs. */
const QUERY_TIMEOUT_MS = 3_000;

const UNDRAIN_HELP = `
A drained node takes no new data, even after a restart, because it may be about to be switched off. Use this command for a node
that stays. Data that was copied elsewhere stays there; feitian fs balance fills the node again.`;

/** `feitian fs undrain`: reverts a drain, which moves all replicas off a node and blocks new ones. It works on running and finished drains. */
export function registerUndrain(fs: Command): void {
  verb(
    fs,
    'undrain <node...>',
    'let drained nodes take new data again; drains of them that still run are ended',
    'feitian fs undrain node-4',
  )
    .addHelpText('after', UNDRAIN_HELP)
    .run(
      onCluster,
      async (connection, nodes: string[], { dir }: VerbOptions) => {
        const master = panguMasterOf(connection);
        const { servers } = await master.space({});
        const downNode = nodes.find((node) => !servers.some((server) => server.node === node && server.up));
        if (downNode !== undefined)
          throw new Error(`chunk server ${downNode} is not running; start it first, because it stores whether it is drained`);
        const ended = await withTemporal(dir, (client) => cancelDrains(client, nodes));
        // A cancelled drain resets this flag itself, but gives up if a node is slow to answer. So always reset it here.
        for (const node of nodes) await master.setDraining({ node, draining: false });
        return { nodes, ended };
      },
      ({ nodes, ended }) =>
        [...ended.map((id) => `${id} was ended; replicas that it copied stay`), `${nodes.join(', ')}: can take new data again`].join('\n'),
    );
}

/** Cancels the running drains of these nodes, and returns their workflow ids. If one of them cannot be cancelled, throws before cancelling any. */
async function cancelDrains(client: Client, nodes: readonly string[]): Promise<string[]> {
  const query = `${OPEN_WORKFLOWS_QUERY} AND WorkflowType IN ('${PANGU_WORKFLOWS.drain}', '${NODES_WORKFLOWS.shrink}')`;
  const toCancel: WorkflowHandle[] = [];
  for await (const { workflowId: id, runId, type } of client.workflow.list({ query })) {
    const handle = client.workflow.getHandle(id, runId);
    const drainedNodes = await nodesOf(handle);
    const cancel = `feitian work cancel ${shellWord(id)}`;
    if (!drainedNodes) throw new Error(`${id} is running but does not answer which nodes it drains; try again, or end it with: ${cancel}`);
    const [node] = drainedNodes.filter((each) => nodes.includes(each));
    if (node === undefined) continue;
    if (type === NODES_WORKFLOWS.shrink)
      throw new Error(`${node} is leaving the cluster; as long as this can be undone, keep the node with: ${cancel}`);
    const others = drainedNodes.filter((each) => !nodes.includes(each));
    if (others.length > 0) throw new Error(`${id} also drains ${others.join(', ')}; name all of its nodes, or wait until it has ended`);
    toCancel.push(handle);
  }
  for (const handle of toCancel) {
    await handle.cancel();
    // A cancelled drain first finishes the copies in progress. Its result does not matter.
    const ended = handle.result().catch(() => {});
    await withWaitNotice(`until ${handle.workflowId} has ended`, ended);
  }
  return toCancel.map(({ workflowId }) => workflowId);
}

async function nodesOf(handle: WorkflowHandle): Promise<string[] | undefined> {
  const query = handle.client.withDeadline(Date.now() + QUERY_TIMEOUT_MS, () => handle.query<{ nodes: { id: string }[] } | null>('plan'));
  const plan = await query.catch(() => null);
  return plan?.nodes.map(({ id }) => id);
}
