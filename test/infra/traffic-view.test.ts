import { expect, test } from 'vitest';
import { describeTraffic } from '../../infra/cli/dayu/traffic-view.ts';

test('the status of a service shows its ports of the router, and why one is not open', () => {
  const closed = { application: 'orders', port: 5432, host: 'm1', reason: 'address already in use' };
  const status = {
    application: 'orders',
    releases: [],
    configuration: { version: 0, values: {} },
    placements: [],
    routerPorts: { db: 5432, cache: 6379 },
    closedPorts: [closed],
  };
  expect(describeTraffic(status as never)).toBe(`port 5432 of the router leads to db
  it is not open on m1: address already in use
port 6379 of the router leads to cache`);
});
