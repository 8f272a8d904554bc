import { expect, test } from 'vitest';
import { RecentResponses } from '../../../../services/router/core/recent-responses.ts';

const instance = (port: number) => ({
  application: 'shop',
  role: 'web',
  version: '1',
  host: 'a',
  port,
  inFlight: 0,
  lastRequest: 0,
  failedAtMs: 0,
});

test('an instance that has left keeps its answers, and one that never answers has its open requests', () => {
  const [answers, old, hanging] = [new RecentResponses(), instance(1), instance(2)];
  answers.follow([old], 0);
  for (const status of [200, 404, 500]) answers.note(old, status, 10);
  answers.follow([hanging], 1_000);
  for (const startedMs of [1_000, 2_000, 3_000]) answers.open.add({ delivery: { instance: hanging }, startedMs });
  expect(answers.of('shop', 4_000)).toMatchObject([
    { port: 1, requests: 3, errors: 1, medianMs: 10, cameAgoMs: 4_000, leftAgoMs: 3_000 },
    { port: 2, requests: 3, errors: 0, medianMs: 2_000, cameAgoMs: 3_000, leftAgoMs: 0 },
  ]);
  expect(answers.of('other', 4_000)).toEqual([]);
});
