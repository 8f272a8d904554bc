/**
 * The second part of the demo, after the word count: deploys a service, updates it under load, and deploys a faulty version, which is rolled back
 * automatically. Each rollout is a workflow that any Temporal client could start.
 */
import type { Client } from '@temporalio/client';
import { DAYU_MASTER_SERVICE, type RolloutDocument, rolloutWorkflowId, serviceName } from '../../../services/dayu/contract.ts';
import { dayuMasterService } from '../../../services/dayu/master-contract.ts';
import { FEITIAN_QUEUE } from '../../../services/fuxi/contract.ts';
import type { KuafuClient } from '../../../services/kuafu/contract.ts';
import { nuwaResolver } from '../../../services/nuwa/client.ts';
import type { NuwaClient } from '../../../services/nuwa/contract.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { workflowRunUrl } from '../../connect/temporal.ts';
import type { ClusterInfo } from '../../directory/cluster-file.ts';
import { explainFailure } from '../../temporal/failure.ts';
import { formatCount } from '../../terminal/units.ts';
import { watchRollout } from '../dayu/watch-rollout.ts';
import { releaseHello } from './hello-releases.ts';
import type { Screen } from './screen.ts';
import { loadService } from './service-load.ts';

export interface TourContext {
  info: ClusterInfo;
  screen: Screen;
  client: Client;
  nuwa: NuwaClient;
  kuafu: KuafuClient;
  pangu: PanguClient;
  signal: AbortSignal;
}

const APPLICATION = 'hello';
const NODES_MAX = 3;
/** The rollout's health gate. Its times are shorter than for a real service, to keep the tour short. */
const GATE = { healthyWithinMs: 20_000, bakeMs: 1_500 };

/** Web UI addresses to open after the tour, by title. */
export type TourLinks = Record<string, string>;

export async function runTour(context: TourContext): Promise<TourLinks> {
  const { info, screen, nuwa, kuafu } = context;
  const dayuMaster = kuafu.service(dayuMasterService, `nuwa://${info.name}/${DAYU_MASTER_SERVICE}/`);
  const release = (version: string, environment?: Record<string, string>) => releaseHello({ ...context, dayuMaster }, version, environment);
  const links: TourLinks = {};
  const rollOut = async (version: string) => {
    const rolled = await runRollout(context, version);
    if (rolled.web) links[`rollout of ${version}`] = rolled.web;
    return rolled;
  };

  screen.title('Rolling out a service: hello 1.0.0');
  await release('1.0.0');
  assertOutcome(await rollOut('1.0.0'), undefined);

  screen.title('A new version, 2.0.0, under constant load');
  await release('2.0.0', { GREETING: 'hello again' });
  const load = loadService(nuwaResolver(nuwa, { cluster: info.name }), `nuwa://${info.name}/${serviceName(APPLICATION, 'web')}/`);
  const second = await rollOut('2.0.0').finally(() => load.stop());
  assertOutcome(second, undefined);
  const { requests, failures, byVersion } = load.counts();
  const answers = Object.entries(byVersion).map(([version, count]) => `${formatCount(count)} by ${version}`);
  screen.fact('load', `${formatCount(requests)} requests through Nuwa, ${formatCount(failures.length)} failed (${answers.join(', ')})`);
  if (failures.length > 0) throw new Error(`requests failed while the new version was rolled out; the first: ${failures[0]}`);

  screen.title('A faulty version, 3.0.0, that crashes at its start');
  await release('3.0.0', { BEHAVIOUR: 'crash' });
  const third = await rollOut('3.0.0');
  assertOutcome(third, 'RolledBack');
  screen.fact('stopped', third.failure!.message.split('\n', 1)[0]!);
  const { placements } = await dayuMaster.application({ application: APPLICATION });
  const versions = [...new Set(placements.map((placement) => placement.version))];
  if (versions.join() !== '2.0.0') throw new Error(`after the rollback nodes should run 2.0.0, not ${versions.join(', ')}`);
  screen.fact('runs', `${APPLICATION} ${versions.join(', ')} on ${placements.map(({ node }) => node).join(', ')}`);

  return links;
}

interface RolloutOutcome {
  version: string;
  web?: string;
  failure?: { type: string; message: string };
}

async function runRollout({ client, info, signal }: TourContext, version: string): Promise<RolloutOutcome> {
  signal.throwIfAborted();
  const nodes = info.nodes.slice(0, NODES_MAX).map(({ id }) => id);
  const document: RolloutDocument = { application: APPLICATION, version, targets: { nodes }, gate: GATE };
  const handle = await client.workflow.start('dayuRollout', {
    taskQueue: FEITIAN_QUEUE,
    workflowId: rolloutWorkflowId(APPLICATION, version.replaceAll('.', '-')),
    args: [document],
    staticSummary: `${APPLICATION} ${version}`,
  });
  await watchRollout(handle);
  const web = workflowRunUrl(info, handle.workflowId, handle.firstExecutionRunId);
  const failure = await handle.result().then(() => undefined, explainFailure);
  return { version, ...(web ? { web } : {}), ...(failure ? { failure } : {}) };
}

function assertOutcome({ version, failure }: RolloutOutcome, type: string | undefined): void {
  if (failure?.type === type) return;
  throw new Error(
    failure ? `the rollout of ${version} failed: ${failure.message}` : `the rollout of ${version} succeeded, but should have failed`,
  );
}
