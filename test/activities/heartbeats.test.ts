import { MockActivityEnvironment } from '@temporalio/testing';
import { expect, test } from 'vitest';
import { heartbeat, withHeartbeats } from '../../activities/heartbeats.ts';

test.each([
  [false, ['a', 'b']],
  [true, []],
])('with isLocal %s, an activity sends the heartbeats %j', async (isLocal, expected) => {
  const environment = new MockActivityEnvironment({ isLocal });
  const sent: unknown[] = [];
  environment.on('heartbeat', (details) => sent.push(details));
  await environment.run(async () => {
    heartbeat('a');
    await withHeartbeats(async ({ report }) => report('b'));
  });
  expect(sent).toEqual(expected);
});
