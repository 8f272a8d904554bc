import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { systemClock } from '../../../services/base/clock.ts';
import { silentLogger } from '../../../services/base/log.ts';
import { pullAlerts } from '../../../services/shennong/background/pull-alerts.ts';

it('records each alert once, also one that began and ended while Postgres was down', async () => {
  const rounds = [['short', 'long'], ['long'], ['long'], ['long'], ['long', 'last']];
  const alertOf = (name: string) => ({
    fingerprint: name,
    labels: { alertname: name },
    startsAt: '2026-01-01T00:00:00Z',
    status: { state: 'active' },
  });
  const server = createServer(({ url }, response) =>
    response.end(url!.startsWith('/broken') ? '' : JSON.stringify(rounds.shift()!.map(alertOf))),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const stopping = new AbortController();
  const recorded: string[] = [];
  await pullAlerts({
    alertmanagers: () => [`${url}/broken`, url],
    clock: { ...systemClock, sleep: async () => {} },
    log: silentLogger,
    signal: stopping.signal,
    async record(anomalies) {
      if (rounds.length > 2) throw new Error('Postgres is down');
      recorded.push(...anomalies.map(({ alert, state }) => `${alert} ${state}`));
      if (rounds.length === 0) stopping.abort();
    },
  });
  expect(recorded).toEqual(['short resolved', 'long firing', 'last firing']);
});
