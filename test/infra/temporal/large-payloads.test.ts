import { defaultPayloadConverter } from '@temporalio/common';
import { expect, test } from 'vitest';
import { LARGE_PAYLOADS } from '../../../infra/temporal/large-payloads.ts';

const activity = { type: 'activity', namespace: 'default', isLocal: false } as const;
const [small, large] = [2_000_000, 3_000_000].map((length) => defaultPayloadConverter.toPayload('x'.repeat(length)));

test('only a payload that Temporal would refuse is compressed', async () => {
  const packed = await LARGE_PAYLOADS.encode([small!, large!], activity);
  expect(packed[0]).toBe(small);
  expect(packed[1]!.data!.length).toBeLessThan(100_000);
  expect(defaultPayloadConverter.fromPayload((await LARGE_PAYLOADS.decode(packed, activity))[1]!)).toHaveLength(3_000_000);
});

test("a workflow's input can't hide from the gate by being compressed", async () => {
  const packed = await LARGE_PAYLOADS.encode([large!], activity);
  expect(await LARGE_PAYLOADS.decode(packed, { type: 'workflow', namespace: 'default', workflowId: 'job' })).toBe(packed);
});
