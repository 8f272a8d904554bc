import { ApplicationFailure } from '@temporalio/activity';
import { DayuError } from '../../services/dayu/contract.ts';
import { EcsError } from '../../services/ecs/contract.ts';
import type { KuafuClient } from '../../services/kuafu/contract.ts';
import type { DayuServices } from '../dayu/services.ts';
import type { FuxiServices } from '../fuxi/services.ts';
import type { RunLockServices } from '../run-lock.ts';

/** Dependencies of the activities for machines. */
export interface EcsServices extends RunLockServices, Pick<DayuServices, 'dayuMaster'>, Pick<FuxiServices, 'fuxiMaster' | 'pangu'> {
  kuafu: KuafuClient;
}

/** Turns refusals into failures that are not retried. Other errors, such as a service that is away, are retried. */
export function explained<Request, Result>(activity: (request: Request) => Promise<Result>): (request: Request) => Promise<Result> {
  return (request) =>
    activity(request).catch((error) => {
      if (!(error instanceof EcsError || error instanceof DayuError)) throw error;
      throw ApplicationFailure.create({ nonRetryable: true, type: error.code, message: error.reason });
    });
}
