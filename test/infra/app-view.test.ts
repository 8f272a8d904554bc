import { expect, test } from 'vitest';
import { appStatus, appTable } from '../../infra/cli/ace/app-view.ts';
import { appDescriptor } from '../../services/ace/core/app-descriptor.ts';
import type { Instance } from '../../services/dayu/agent-contract.ts';
import type { Application } from '../../services/dayu/contract.ts';

test('an app is shown with each of its processes, so that a missing worker is seen', () => {
  const plan = { runtime: 'node', start: 'node server.js', others: { worker: 'node worker.js' } } as const;
  const application = {
    application: 'shop',
    placements: [
      { node: 'node-1', version: 'v2', instances: { web: 2 } },
      { node: 'node-2', version: 'v2', instances: { web: 1, worker: 1 } },
    ],
    releases: [{ version: 'v2', descriptor: appDescriptor('shop', 'v2', plan) }],
  } as unknown as Application;
  const running = (role: string, state = 'healthy') => ({ application: 'shop', role, state }) as Instance;
  const instances = [
    running('web'),
    running('web'),
    running('web'),
    running('worker', 'failed'),
    { ...running('web'), application: 'blog' },
  ];
  const status = appStatus(application, instances, 'http://shop.localhost');
  expect(status).toMatchObject({
    healthy: 3,
    wanted: 4,
    processes: { web: { healthy: 3, wanted: 3 }, worker: { healthy: 0, wanted: 1 } },
  });
  expect(appTable([status])).toContain('web 3/3, worker 0/1');
});
