import { expect, test } from 'vitest';
import { silentLogger } from '../../../../services/base/log.ts';
import { followService } from '../../../../services/nuwa/client.ts';
import type { FollowUpdate, NuwaNode } from '../../../../services/nuwa/contract.ts';

const storedAs = (address: string): Uint8Array => Buffer.from(JSON.stringify({ address }));
const nodeAt = (instance: string, address: string, createRevision: number): NuwaNode =>
  ({ path: `/services/echo/${instance}`, value: storedAs(address), createRevision }) as NuwaNode;

/** Follows a service whose news are these, and tells what was reported. */
async function reportedOf(...news: FollowUpdate[]): Promise<string[]> {
  const reported: string[] = [];
  const nuwa = {
    async *follow() {
      yield* news;
    },
  };
  const { ended } = await followService(nuwa, 'echo', {
    signal: new AbortController().signal,
    log: silentLogger,
    up: ({ instance, address, registration }) => void reported.push(`${instance} at ${address} since ${registration}`),
    down: (instance) => void reported.push(`${instance} down`),
  });
  await ended;
  return reported;
}

test('reports instances that come, change and go; a change is no new start', async () => {
  const reported = await reportedOf(
    { kind: 'snapshot', revision: 5, nodes: [nodeAt('a', 'tcp://a:1', 3)] },
    { kind: 'event', event: { kind: 'created', path: '/services/echo/b', revision: 6, value: storedAs('tcp://b:1') } },
    { kind: 'event', event: { kind: 'changed', path: '/services/echo/b', revision: 7, value: storedAs('tcp://b:2') } },
    { kind: 'event', event: { kind: 'deleted', path: '/services/echo/a', revision: 8 } },
  );
  expect(reported).toEqual(['a at tcp://a:1 since 3', 'b at tcp://b:1 since 6', 'b at tcp://b:2 since 6', 'a down']);
});

test('finds out what it missed from the next list', async () => {
  const reported = await reportedOf(
    { kind: 'snapshot', revision: 5, nodes: [nodeAt('a', 'tcp://a:1', 3), nodeAt('b', 'tcp://b:1', 4)] },
    { kind: 'snapshot', revision: 9, nodes: [nodeAt('b', 'tcp://b:2', 8)] },
  );
  expect(reported.slice(2)).toEqual(['a down', 'b at tcp://b:2 since 8']);
});

test('skips what is no registration', async () => {
  const nonsense = { ...nodeAt('x', '', 4), value: Buffer.from('{') };
  const reported = await reportedOf(
    { kind: 'snapshot', revision: 5, nodes: [nonsense, nodeAt('a', 'tcp://a:1', 3)] },
    { kind: 'event', event: { kind: 'deleted', path: nonsense.path, revision: 6 } },
  );
  expect(reported).toEqual(['a at tcp://a:1 since 3']);
});
