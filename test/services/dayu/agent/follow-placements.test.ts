import { afterEach, expect, test, vi } from 'vitest';
import { silentLogger } from '../../../../services/base/log.ts';
import type { Loop } from '../../../../services/base/loop.ts';
import { followPlacements } from '../../../../services/dayu/agent/follow-placements.ts';
import { type Application, DayuError, type Deployment } from '../../../../services/dayu/contract.ts';

let loop: Loop;
afterEach(() => loop.stop());

const deployed = (application: string, instances?: Record<string, number>): Deployment =>
  ({
    release: { application, version: '1.0.0', descriptor: { roles: { web: {} } } },
    ...(instances ? { instances } : {}),
  }) as unknown as Deployment;

/** What a node does that has been away and runs `deployments`, while the master knows `applications`. */
async function returning(deployments: Deployment[], applications: Record<string, Partial<Application>>): Promise<string[]> {
  const done: string[] = [];
  const asked: string[] = [];
  const agent = {
    node: 'node-1',
    deployCount: 0,
    deployments: () => deployments,
    remove: async (application: string) => void done.push(`remove ${application}`),
    deploy: async ({ release, instances }: Deployment) => {
      done.push(`deploy ${release.application} ${JSON.stringify(instances)}`);
      return [];
    },
  };
  const application = async ({ application }: { application: string }): Promise<Application> => {
    asked.push(application);
    if (!applications[application]) throw new DayuError('UnknownApplication', application);
    return { placements: [{ node: 'node-1' }], ...applications[application] } as Application;
  };
  loop = followPlacements(agent, { application }, silentLogger);
  await expect.poll(() => asked).toHaveLength(deployments.length);
  await loop.stop();
  return done;
}

test('a node that was down ends the instances of services that were stopped meanwhile', async () => {
  const applications = { stopped: { stopped: true }, runs: {} };
  expect(await returning([deployed('unknown'), deployed('stopped'), deployed('runs')], applications)).toEqual(['deploy stopped {"web":0}']);
});

test('a node that stops does not wait for the answer of a master', async () => {
  const agent = { node: 'node-1', deployCount: 0, deployments: () => [deployed('shop')], remove: async () => {}, deploy: async () => [] };
  let isAsked = false;
  const application = (_: object, { signal }: { signal?: AbortSignal } = {}) =>
    new Promise<Application>((_, reject) => {
      isAsked = true;
      signal!.addEventListener('abort', () => reject(signal!.reason));
    });
  loop = followPlacements(agent, { application }, silentLogger);
  await expect.poll(() => isAsked).toBe(true);
  await loop.stop();
});

test('instances stay that are ended already, or that a rollout starts again', async () => {
  const rollout = { state: 'running' } as Application['rollout'];
  const applications = { ended: { stopped: true }, starting: { stopped: true, rollout } };
  expect(await returning([deployed('ended', { web: 0 }), deployed('starting')], applications)).toEqual([]);
});

test('instances that run elsewhere now are removed, unless they were placed on the node by name', async () => {
  const applications = { spread: { placements: [] }, placed: { placements: [] } };
  expect(await returning([deployed('spread', { web: 1 }), deployed('placed')], applications)).toEqual(['remove spread']);
});

test('an instance stays if a rollout deploys it again while the answer of the master is on its way', async () => {
  const remove = vi.fn(async () => {});
  const agent = { node: 'node-1', deployCount: 0, deployments: () => [deployed('shop', { web: 1 })], remove, deploy: async () => [] };
  const application = vi.fn(async () => {
    const placements = agent.deployCount > 0 ? [{ node: 'node-1' }] : [];
    agent.deployCount = 1;
    return { placements } as Application;
  });
  loop = followPlacements(agent, { application }, silentLogger);
  await expect.poll(() => application.mock.calls.length).toBeGreaterThan(0);
  await loop.stop();
  expect(remove).not.toHaveBeenCalled();
});
