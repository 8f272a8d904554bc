import type { Client } from '@temporalio/client';
import { TestWorkflowEnvironment } from '@temporalio/testing';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { descriptorOf } from '../../../infra/cli/pipelines/pipeline-service.ts';
import { deleteDeployments } from '../../../infra/pipelines/delete-deployments.ts';
import { describeDeployment, isRegistered, readVersions, setCurrentVersion } from '../../../infra/pipelines/versions.ts';
import { ensureTemporalCli } from '../../../infra/setup/temporal.ts';
import { DYNAMIC_CONFIG } from '../../../infra/temporal-server/dev-server.ts';
import { silentLogger } from '../../../services/base/log.ts';
import type { Application } from '../../../services/dayu/contract.ts';
import { deploymentOf } from '../../../services/fuxi/core/job-master/pipelines.ts';
import { eventually } from '../../helpers/eventually.ts';

const SETTINGS = {
  ...DYNAMIC_CONFIG,
  'matching.maxVersionsInDeployment': 2,
  'matching.PollerHistoryTTL': '"2s"',
  'matching.wv.VersionDrainageStatusVisibilityGracePeriod': '"1s"',
  'matching.wv.VersionDrainageStatusRefreshInterval': '"1s"',
};
const VERSIONED = 2;

let server: TestWorkflowEnvironment;
let client: Client;
const applications = new Map<string, Application>();

beforeAll(async () => {
  const extraArgs = Object.entries(SETTINGS).flatMap(([key, value]) => ['--dynamic-config-value', `${key}=${value}`]);
  const executable = { type: 'existing-path' as const, path: (await ensureTemporalCli()).path };
  server = await TestWorkflowEnvironment.createLocal({ server: { executable, extraArgs, log: { format: 'json', level: 'never' } } });
  ({ client } = server);
}, 120_000);
afterAll(() => server?.teardown());

/** Polls as the worker of a version does, and makes the version current. @returns a function that stops the worker */
async function deploy(name: string, buildId: string): Promise<() => void> {
  const application = deploymentOf(name);
  const releases = [{ descriptor: descriptorOf(name, buildId, {} as never, '') }];
  applications.set(application, { application, releases, desired: {}, placements: [{}] } as never);
  const stopping = new AbortController();
  onTestFinished(() => stopping.abort());
  const deploymentOptions = { deploymentName: application, buildId, workerVersioningMode: VERSIONED };
  const request = { namespace: 'default', identity: buildId, taskQueue: { name: application }, deploymentOptions };
  const poll = () => client.withDeadline(Date.now() + 5_000, () => client.workflowService.pollWorkflowTaskQueue(request));
  void (async () => {
    while (!stopping.signal.aborted) await client.withAbortSignal(stopping.signal, poll).catch(() => {});
  })();
  await eventually(async () => expect(await isRegistered(client, name, buildId)).toBe(true));
  await setCurrentVersion(client, name, buildId);
  return () => stopping.abort();
}

function remove(name: string): void {
  const { desired: _, ...others } = applications.get(deploymentOf(name))!;
  applications.set(deploymentOf(name), { ...others, placements: [] });
}

/** Runs a round. @returns those of the pipelines that still have a Worker Deployment */
async function leftOf(...names: string[]): Promise<string[]> {
  const dayuMaster = {
    applications: async () => ({ applications: [...applications.values()] }),
    application: async ({ application }: { application: string }) => applications.get(application)!,
  };
  await deleteDeployments({ client, dayuMaster, log: silentLogger });
  const described = await Promise.all(names.map((name) => describeDeployment(client, deploymentOf(name))));
  return names.filter((_, i) => described[i]);
}

test('only a removed pipeline without open runs loses its Worker Deployment, and it can be deployed again', {
  timeout: 180_000,
}, async () => {
  for (const name of ['down', 'busy', 'gone']) (await deploy(name, 'v1'))();
  const run = await client.workflow.start('main', { taskQueue: deploymentOf('busy'), workflowId: 'run' });
  await eventually(async () => expect((await readVersions(client, 'busy')).open).toEqual(['run']));
  const stop = await deploy('gone', 'v2');
  for (const name of ['busy', 'gone']) remove(name);
  stop();
  await eventually(async () => expect(await leftOf('down', 'busy', 'gone')).toEqual(['down', 'busy']));
  for (const name of ['down', 'busy']) expect(await readVersions(client, name)).toMatchObject({ current: 'v1' });

  await deploy('gone', 'v2');
  await run.terminate();
  await eventually(async () => expect(await leftOf('down', 'busy', 'gone')).toEqual(['down', 'gone']));
  expect(await readVersions(client, 'gone')).toMatchObject({ current: 'v2' });
});

test('Temporal itself makes room for the versions of a pipeline', { timeout: 180_000 }, async () => {
  for (const version of ['v1', 'v2', 'v3']) (await deploy('often', version))();
  const { versionSummaries } = (await describeDeployment(client, deploymentOf('often')))!.workerDeploymentInfo!;
  expect(versionSummaries!.map(({ deploymentVersion }) => deploymentVersion!.buildId).sort()).toEqual(['v2', 'v3']);
});
