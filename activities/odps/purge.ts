/** The activities of `odpsPurge`. */
import { ApplicationFailure, Context } from '@temporalio/activity';
import { z } from 'zod';
import { submitterSchema } from '../../services/fuxi/core/document/document-schema.ts';
import { quotaResource } from '../../services/fuxi/master-contract.ts';
import { jobTableName } from '../../services/odps/core/table-name.ts';
import type { PurgePlan, PurgeRequest, PurgeRights, Purger, PurgeStep } from '../../services/odps/purge-contract.ts';
import { tablePermission } from '../fuxi/admit/table-permission.ts';
import type { FuxiServices } from '../fuxi/services.ts';
import { locationPermission, rightsCheckOf } from '../fuxi/trials/admit-request.ts';
import { withHeartbeats } from '../heartbeats.ts';

export interface PurgeServices {
  /** Absent if the worker has no database. */
  purger?: (() => Purger) | undefined;
}

const requestSchema = z.strictObject({
  table: z.string().min(1),
  downstream: z.boolean().optional(),
  preview: z.boolean().optional(),
  quotaGroup: z.string().optional(),
  user: z.string().optional(),
  submitter: submitterSchema.optional(),
});

const invalid = (reason: string): Error => ApplicationFailure.nonRetryable(reason, 'InvalidPurge');

export function createPurge(services: FuxiServices & PurgeServices) {
  function purger(): Purger {
    if (!services.purger) throw invalid('the worker needs the database for a purge; start it with FEITIAN_DATABASE_URL');
    return services.purger();
  }

  /** Failures: InvalidPurge, SubmitterUnknown, PermissionDenied. */
  async function plan(request: z.input<typeof requestSchema>): Promise<PurgePlan> {
    const { error } = requestSchema.safeParse(request);
    if (error) throw invalid(`the input must be like { "table": "orders" }: ${z.prettifyError(error)}`);
    let rights: PurgeRights = { mayWrite: () => true, mayRun: () => true };
    (await rightsCheckOf(services, request))((who, cluster) => {
      rights = {
        mayWrite: (location) => !who.refusal('write', locationPermission(who, 'write', location, cluster).resource),
        mayRun: (group) => !who.refusal('run', quotaResource(group, cluster)),
      };
      return [tablePermission(who, 'write', request.table, cluster)];
    });
    return purger().plan({ ...request, table: jobTableName(request.table) }, rights);
  }

  return {
    planPurge: (request: PurgeRequest): Promise<PurgePlan> => withHeartbeats(() => plan(request)),
    purgeStep: (step: PurgeStep, planned: PurgePlan): Promise<void> =>
      withHeartbeats(() => purger().run(step, planned, Context.current().cancellationSignal)),
  };
}
