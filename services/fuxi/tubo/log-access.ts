import { KuafuError } from '../../kuafu/contract.ts';
import { type Caller, NOBODY } from '../../kuafu/guard-contract.ts';
import { resourceOf } from '../../kuafu/resource-contract.ts';
import { isUserOf } from '../core/document/job-user.ts';
import { quotaResource } from '../master-contract.ts';
import type { AttemptTable } from './attempt-table.ts';

/** Whether the caller gets what this node has of a job run, or without `runId`, of all runs. Errors: PermissionDenied. */
export type LogAccess = (caller: Caller, runId: string | undefined) => boolean;

/**
 * Logs need `read` on the run or on its quota group. For the job's own user, `run` on the group is enough. The name alone is not, because a key that
 * was delegated a few rights keeps the name of its giver.
 */
export function createLogAccess(table: AttemptTable, cluster: string): LogAccess {
  return (caller, runId) => {
    const may = (operation: string, resource: string): boolean => caller.refusal(operation, resource) === undefined;
    const denied = (resource: string): Error =>
      new KuafuError('PermissionDenied', `${caller.name} lacks the right ${resource}:read`, { details: { operation: 'read', resource } });
    const runs = resourceOf('fuxi', cluster, 'runs', ...(runId === undefined ? [] : [runId]));
    // Only a server without keys lets NOBODY reach a handler.
    if (caller === NOBODY || may('read', runs)) return true;
    if (runId === undefined) throw denied(runs);
    const owner = table.ownerOf(runId);
    // Clients ask every node, so a run that was not here is no error.
    if (!owner) return false;
    if (owner.quotaGroup === undefined) throw denied(runs);
    const group = quotaResource(owner.quotaGroup, cluster);
    if (may('read', group) || (isUserOf(caller.name, owner.user) && may('run', group))) return true;
    throw denied(group);
  };
}
