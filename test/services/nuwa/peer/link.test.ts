import { expect, onTestFinished, test } from 'vitest';
import { systemClock } from '../../../../services/base/clock.ts';
import { silentLogger } from '../../../../services/base/log.ts';
import { createKuafuClient } from '../../../../services/kuafu/client.ts';
import { KuafuError } from '../../../../services/kuafu/contract.ts';
import { implement, serve } from '../../../../services/kuafu/server.ts';
import type { PeerMessage } from '../../../../services/nuwa/core/member/types.ts';
import { peerHandlers } from '../../../../services/nuwa/peer/handlers.ts';
import { Link } from '../../../../services/nuwa/peer/link.ts';
import { nuwaPeerService } from '../../../../services/nuwa/peer-contract.ts';

const MIB = 1024 * 1024;

async function open({ hasPipe = true } = {}) {
  const got: PeerMessage[] = [];
  const seen = { calls: 0, lost: 0 };
  const [leaving, pipeEnd] = [new AbortController(), new AbortController()];
  const own = peerHandlers({
    ...{ cluster: 'test', id: 'b', leaving: leaving.signal },
    receive: (_from, _address, messages) => void got.push(...messages),
    claim: () => ({ kind: 'taken' }),
    consent: async () => {},
  });
  const handlers: typeof own = {
    ...own,
    deliver: (...call) => {
      seen.calls++;
      return own.deliver(...call);
    },
    async pipe(...call) {
      if (!hasPipe) throw new KuafuError('Unimplemented', 'an older server');
      const refused = new Promise<never>(
        (_, reject) => (pipeEnd.signal.onabort = () => reject(new KuafuError('Unauthenticated', 'ended'))),
      );
      return await Promise.race([own.pipe(...call), refused]);
    },
  };
  const server = await serve({ guard: 'none', address: 'tcp://127.0.0.1:0', implementations: [implement(nuwaPeerService, handlers)] });
  const kuafu = createKuafuClient({});
  const link = new Link({
    ...{ cluster: 'test', from: 'a', ownAddress: 'tcp://127.0.0.1:1', to: 'b', address: server.address },
    ...{ kuafu, clock: systemClock, log: silentLogger, isVoter: () => true, onLost: () => void seen.lost++ },
  });
  onTestFinished(async () => {
    link.close();
    await kuafu.close();
    await server.close({ graceMs: 0 });
  });

  let sent = 0;
  const send = (batch = Buffer.from('x')): number => {
    link.send({ kind: 'forward', term: 1, batchId: ++sent, batch });
    link.flush();
    return sent;
  };
  const ids = (): number[] => got.map((message) => (message as { batchId: number }).batchId);
  const arrive = (id: number) => expect.poll(() => ids().at(-1), { interval: 5 }).toBe(id);
  /** Sends until a message arrives without a call. */
  const untilPiped = async (): Promise<void> => {
    for (let before = -1; seen.calls !== before; await arrive(send())) before = seen.calls;
  };
  return { got, seen, link, leaving, pipeEnd, send, ids, arrive, untilPiped };
}

const upTo = (last: number): number[] => Array.from({ length: last }, (_, i) => i + 1);

test('messages arrive whole and in order, before and after a pipe takes over, also those larger than a stream takes', async () => {
  const { got, seen, send, ids, arrive, untilPiped } = await open();
  for (let i = 0; i < 200; i++) await new Promise((resolve) => setImmediate(resolve, send()));
  await untilPiped();
  const [calls, large] = [seen.calls, Buffer.alloc(7 * MIB, 'a large transaction')];
  send(large);
  const last = send();
  await arrive(last);
  expect(ids()).toEqual(upTo(last));
  expect(large.equals((got.at(-2) as { batch: Uint8Array }).batch)).toBe(true);
  expect(seen.calls).toBe(calls);
});

test('an older server gets all messages by calls', async () => {
  const { seen, send, ids, arrive } = await open({ hasPipe: false });
  for (let i = 0; i < 20; i++) await arrive(send());
  expect([ids(), seen]).toEqual([upTo(20), { calls: 20, lost: 0 }]);
});

test('when a pipe ends, calls take over, and the peer is not reported lost', async () => {
  const { seen, link, pipeEnd, send, arrive, untilPiped } = await open();
  await untilPiped();
  const before = seen.calls;
  pipeEnd.abort();
  await expect.poll(() => send() && seen.calls).toBeGreaterThan(before);
  await arrive(send());
  expect([link.up, seen.lost]).toEqual([true, 0]);
});

test('a peer that stops while a pipe is open is reported lost', async () => {
  const { seen, link, leaving, untilPiped } = await open();
  await untilPiped();
  leaving.abort();
  await expect.poll(() => [link.up, seen.lost]).toEqual([false, 1]);
});
