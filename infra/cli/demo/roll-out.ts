/**
 * The demo's rollouts: deploys a service, updates it under load, and deploys a faulty version, which is rolled back automatically. Each rollout is a
 * workflow that any Temporal client could start.
 */
import type { Client } from '@temporalio/client';
import {
  DAYU_MASTER_SERVICE,
  type RolloutDocument,
  type RolloutProgress,
  rolloutWorkflowId,
  serviceName,
} from '../../../services/dayu/contract.ts';
import { dayuMasterService } from '../../../services/dayu/master-contract.ts';
import { FEITIAN_QUEUE } from '../../../services/fuxi/contract.ts';
import type { KuafuClient } from '../../../services/kuafu/contract.ts';
import { nuwaResolver } from '../../../services/nuwa/client.ts';
import type { NuwaClient } from '../../../services/nuwa/contract.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { workflowRunUrl } from '../../connect/temporal.ts';
import type { ClusterInfo } from '../../directory/cluster-file.ts';
import { explainFailure } from '../../temporal/failure.ts';
import { showProgress } from '../../temporal/follow-workflow.ts';
import { LineDisplay } from '../../terminal/progress-display.ts';
import { formatCount } from '../../terminal/units.ts';
import { rolloutPhase } from '../dayu/rollout-view.ts';
import { releaseHello } from './hello-releases.ts';
import type { Screen } from './screen.ts';
import { loadService } from './service-load.ts';

export interface RolloutContext {
  info: ClusterInfo;
  screen: Screen;
  client: Client;
  nuwa: NuwaClient;
  kuafu: KuafuClient;
  pangu: PanguClient;
  signal: AbortSignal;
  /** The nodes that get the service. They must be up. */
  nodes: string[];
}

const APPLICATION = 'hello';
/** The wave check. Its times are shorter than for a real service, to keep the demo short. */
const GATE = { healthyWithinMs: 20_000, bakeMs: 500 };

/** Addresses in the Web UI, by title. */
export type WorkflowLinks = Record<string, string>;

export async function showRollouts(context: RolloutContext): Promise<WorkflowLinks> {
  const { info, screen, kuafu } = context;
  const dayuMaster = kuafu.service(dayuMasterService, `nuwa://${info.name}/${DAYU_MASTER_SERVICE}/`);
  const release = (version: string, environment?: Record<string, string>) => releaseHello({ ...context, dayuMaster }, version, environment);

  screen.title('Rolling out a service: hello 1.0.0');
  await release('1.0.0');
  const first = await rollOut(context, '1.0.0');
  assertOutcome(first, undefined);

  screen.title('A new version, 2.0.0, under constant load');
  await release('2.0.0', { GREETING: 'hello again' });
  const second = await rollOutUnderLoad(context, '2.0.0', undefined);

  screen.title('A faulty version, 3.0.0, that crashes at its start');
  await release('3.0.0', { BEHAVIOUR: 'crash' });
  const third = await rollOutUnderLoad(context, '3.0.0', 'RolledBack');
  const { placements } = await dayuMaster.application({ application: APPLICATION });
  const versions = [...new Set(placements.map((placement) => placement.version))];
  if (versions.join() !== '2.0.0') throw new Error(`after the rollback nodes should run 2.0.0, not ${versions.join(', ')}`);
  screen.fact('runs', `${APPLICATION} ${versions.join(', ')} on ${placements.map(({ node }) => node).join(', ')}`);

  return Object.fromEntries([first, second, third].flatMap(({ version, web }) => (web ? [[`rollout of ${version}`, web]] : [])));
}

interface RolloutOutcome {
  version: string;
  web: string | undefined;
  failure: { type: string; message: string } | undefined;
}

async function rollOutUnderLoad(context: RolloutContext, version: string, failureType: string | undefined): Promise<RolloutOutcome> {
  const { info, screen, nuwa } = context;
  const load = loadService(nuwaResolver(nuwa, { cluster: info.name }), `nuwa://${info.name}/${serviceName(APPLICATION, 'web')}/`);
  const outcome = await rollOut(context, version).finally(() => load.stop());
  assertOutcome(outcome, failureType);
  if (outcome.failure) screen.fact('stopped', outcome.failure.message.split('\n', 1).join());

  const { requests, failures, byVersion } = load.counts();
  const answers = Object.entries(byVersion).map(([answering, count]) => `${formatCount(count)} by ${answering}`);
  screen.fact('load', `${formatCount(requests)} requests, ${formatCount(failures.length)} failed (${answers.join(', ')})`);
  if (failures.length > 0) throw new Error(`requests failed during the rollout of ${version}; the first: ${failures[0]}`);
  return outcome;
}

async function rollOut({ client, info, nodes, signal }: RolloutContext, version: string): Promise<RolloutOutcome> {
  signal.throwIfAborted();
  const document: RolloutDocument = { application: APPLICATION, version, targets: { nodes }, gate: GATE };
  const handle = await client.workflow.start('dayuRollout', {
    taskQueue: FEITIAN_QUEUE,
    workflowId: rolloutWorkflowId(APPLICATION, version.replaceAll('.', '-')),
    args: [document],
    staticSummary: `${APPLICATION} ${version}`,
  });
  await showProgress(handle, new LineDisplay(process.stdout, statesLine), { signal });
  signal.throwIfAborted();
  const web = workflowRunUrl(info, handle.workflowId, handle.firstExecutionRunId);
  const failure = await handle.result().then(() => undefined, explainFailure);
  return { version, web, failure };
}

/** Leaves out the messages that `dayu deploy` shows. The demo prints the load's own counts and the reason for a rollback. */
function statesLine(progress: RolloutProgress): string {
  const touched = Object.entries(progress.nodes).filter(([, { state }]) => state !== 'pending');
  const states = touched.map(([node, { state }]) => `${node} ${state}`);
  return [rolloutPhase(progress), ...states].join('  ').replaceAll('Back', ' back');
}

function assertOutcome({ version, failure }: RolloutOutcome, type: string | undefined): void {
  if (failure?.type === type) return;
  throw new Error(
    failure ? `the rollout of ${version} failed: ${failure.message}` : `the rollout of ${version} succeeded, but should have failed`,
  );
}
