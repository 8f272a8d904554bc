/**
 * A Temporal client that refuses what a principal may not do, and lists only what it may see. It wraps the gRPC methods, because the SDK's own
 * interceptors miss histories, lists, most calls on schedules, and direct uses of `workflowService`.
 */
import type { Client } from '@temporalio/client';
import type { Principal } from '../../workflows/rights/needs.ts';
import { RunFinder } from './find-runs.ts';
import { type AnyGuard, createGuards, type Guards } from './guards.ts';
import { interceptCalls } from './intercept-calls.ts';
import { type Report, WorkflowAccess } from './workflow-access.ts';

export function guardClient(client: Client, principal: Principal, report: Report): Client {
  const access = new WorkflowAccess(new RunFinder(client), principal, report);
  const guards = createGuards(access) as Guards as Record<string, AnyGuard | undefined>;
  return interceptCalls(client, async (name, request, send) => {
    const guard = guards[name];
    if (guard) return await guard(request, send);
    access.assertAdministrator(`call ${name}`);
    return await send();
  });
}
