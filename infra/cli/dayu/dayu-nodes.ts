import { type Command, InvalidArgumentError } from 'commander';
import { describeProblems, type Problem } from '../../../services/base/problems.ts';
import { parseExpand, parseShrink } from '../../../services/dayu/core/nodes-documents.ts';
import { type ExpandDocument, NODES_WORKFLOWS } from '../../../services/dayu/nodes-contract.ts';
import { workflowSummary } from '../../temporal/workflow-summary.ts';
import { UsageError } from '../../terminal/action.ts';
import { NODES_WORK } from '../shared/long-work.ts';
import { type StartOptions, shortId, startAndFollow, startWorkflow, withWaitOptions } from '../shared/start-workflow.ts';
import { type Verb, verb } from '../shared/verb.ts';

type NodesOptions = StartOptions & { user: string };

/** `feitian dayu expand` and `shrink`: add and remove nodes. */
export function registerNodeVerbs(dayu: Command): void {
  const expand = verb(
    dayu,
    'expand',
    'add nodes to the cluster; they get a share of its data and work',
    'feitian dayu expand --nodes node-5:rack-a,node-6:rack-b --watch',
  )
    .requiredOption('--nodes <id:rack,…>', 'the new nodes, each with its rack', nodesWithRacks)
    .option('--no-balance', 'do not move existing replicas to the new nodes now; leave that to automatic balancing');
  withSharedOptions(expand).answer(
    ({ nodes, user, balance, ...options }: NodesOptions & { nodes: ExpandDocument['nodes']; balance: boolean }) => {
      const document = { nodes, user, balance };
      return runNodesWorkflow(NODES_WORKFLOWS.expand, shortId('expand', nodes[0]!.id), document, parseExpand(document), options);
    },
  );

  const shrink = verb(
    dayu,
    'shrink <node...>',
    'remove nodes from the cluster: their data is copied elsewhere first, and their work ends or moves to other nodes',
    'feitian dayu shrink node-5 --watch',
  );
  withSharedOptions(shrink).answer((nodes: string[], { user, ...options }: NodesOptions) => {
    const document = { nodes, user };
    return runNodesWorkflow(NODES_WORKFLOWS.shrink, shortId('shrink', nodes[0]!), document, parseShrink(document), options);
  });
}

function withSharedOptions(command: Verb): Verb {
  return withWaitOptions(
    command.recordsUser().option('--id <id>', 'workflow id (default: the operation, the first node and a short random id)'),
  );
}

function nodesWithRacks(text: string): ExpandDocument['nodes'] {
  return text.split(',').map((part) => {
    const [id, rack, more] = part.split(':');
    if (!id || !rack || more !== undefined) throw new InvalidArgumentError(`${part} is not <node>:<rack>.`);
    return { id, rack };
  });
}

/** Starts the workflow and follows it. `parsed` is only checked for problems; the workflow gets `document` as it was given. */
async function runNodesWorkflow(
  type: string,
  defaultId: string,
  document: { nodes: readonly (string | { id: string })[] },
  parsed: { ok: true } | { ok: false; problems: Problem[] },
  options: StartOptions,
): Promise<void> {
  if (!parsed.ok) throw new UsageError(describeProblems(parsed.problems));
  const staticSummary = workflowSummary(type, document.nodes.map((node) => (typeof node === 'string' ? node : node.id)).join(', '));
  await startAndFollow(options, (client) => startWorkflow(client, type, options.id ?? defaultId, document, { staticSummary }), NODES_WORK);
}
