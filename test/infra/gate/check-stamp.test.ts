import { expect, test } from 'vitest';
import { activityCaller } from '../../../activities/caller.ts';
import { checkStamp } from '../../../infra/gate/check-stamp.ts';

const callerIn = (activityType: string) =>
  checkStamp({} as never)({ info: { activityType } } as never).inbound!.execute!({ args: [], headers: {} }, async () => activityCaller());

test('an activity that would not get a stamp fails if it asks for its caller', async () => {
  await expect(callerIn('publishJob')).rejects.toMatchObject({ type: 'PermissionDenied', nonRetryable: true });
});

test.for(['planJob', 'planJobV2'])("%s has the cluster's rights in a workflow without a stamp", async (activityType) => {
  expect(await callerIn(activityType)).toBeUndefined();
});
