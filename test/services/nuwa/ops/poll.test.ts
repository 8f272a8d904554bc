import { expect, test } from 'vitest';
import type { CallContext } from '../../../../services/kuafu/contract.ts';
import { NOBODY } from '../../../../services/kuafu/guard-contract.ts';
import { EventRing } from '../../../../services/nuwa/core/tree/event-ring.ts';
import type { NuwaContext } from '../../../../services/nuwa/ops/context.ts';
import { pollHandler } from '../../../../services/nuwa/ops/poll.ts';
import { Watchers } from '../../../../services/nuwa/watchers.ts';

const EVENTS_MAX = 10;

function stage() {
  const events = new EventRing({ eventsMax: EVENTS_MAX, bytesMax: 1_000_000 });
  const watchers = new Watchers();
  const ask = pollHandler({ group: { events, isCutOff: false }, watchers } as unknown as NuwaContext);
  const context = { caller: NOBODY, signal: new AbortController().signal, remainingMs: () => 60_000 } as CallContext;
  return {
    wait: (path: string, waitMs: number) => ask({ path, recursive: false, afterRevision: events.revision, waitMs }, context),
    change(path: string) {
      const event = { kind: 'changed' as const, path, revision: events.revision + 1 };
      events.push(event);
      watchers.notify([event]);
      return event;
    },
  };
}

test('who waits for a node hears of its change, however much changed elsewhere since', async () => {
  const { wait, change } = stage();
  change('/quiet');
  const waiting = wait('/quiet', 10_000);
  for (let i = 0; i < 5 * EVENTS_MAX; i++) change('/busy');
  const event = change('/quiet');
  expect(await waiting).toEqual({ events: [event], revision: event.revision });
});

test('and where nothing was changed for it, goes on from what was changed last', async () => {
  const { wait, change } = stage();
  const waiting = wait('/quiet', 20);
  for (let i = 0; i < 5 * EVENTS_MAX; i++) change('/busy');
  expect(await waiting).toEqual({ events: [], revision: 5 * EVENTS_MAX });
});
