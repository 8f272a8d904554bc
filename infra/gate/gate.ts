/** One call through the gate: applies the method's guard, and sends what the guard lets pass to Temporal. */

import { type Client, isGrpcServiceError } from '@temporalio/client';
import type { AuditLog } from '../../services/audit/contract.ts';
import { isDatabaseUnavailable } from '../../services/base/database.ts';
import { hasCode, messageOf } from '../../services/base/errors.ts';
import { userOfIdentity } from '../../services/fuxi/core/document/job-user.ts';
import { STATUS } from '../errors.ts';
import { RunFinder } from '../temporal/find-runs.ts';
import { type CallOptions, type Gate, type GateCaller, GateError } from '../temporal/gate-contract.ts';
import type { AnyGuard } from '../temporal/guards.ts';
import { type Report, WorkflowAccess } from '../temporal/workflow-access.ts';
import type { GateCall } from './call.ts';
import { type CallerSources, Callers } from './callers.ts';
import { clientGuards } from './client-guards.ts';
import { type GrpcMethod, METHODS } from './protocol.ts';
import { workerGuards } from './worker-guards.ts';

export interface GateParts extends CallerSources, Pick<Gate, 'secret'> {
  /** A client of Temporal itself, which does not retry. */
  upstream: Client;
  /** Ends the open calls. */
  stopping: AbortSignal;
}

type Request = { namespace?: string; identity?: string; request?: { meta?: Request } };

/** For clients that set no deadline. Temporal ends its long polls sooner, but refuses those without one. */
const TIMEOUT_MS = 70_000;

export function createGate(parts: GateParts): Gate {
  const { upstream, secret, keyOfUser, audit, stopping } = parts;
  const {
    connection,
    options: { namespace },
  } = upstream;
  const callers = new Callers(parts);
  const runs = new RunFinder(upstream);
  const openCalls = new Set<(reason: string) => void>();
  stopping.addEventListener('abort', () => {
    for (const end of openCalls) end('the gate is stopping');
  });

  async function guardAndSend(caller: GateCaller, method: GrpcMethod, request: Request, { metadata = {} }: CallOptions): Promise<object> {
    const report = reportTo(audit, caller, method);
    const accessOf: GateCall['accessOf'] = (author) => new WorkflowAccess(runs, author, report);
    const call: GateCall = { caller, access: accessOf(caller), accessOf, callers, runs, keys: parts, secret: secret(), namespace };
    if (request.namespace && request.namespace !== namespace)
      call.access.refuse(`use the namespace ${request.namespace}`, `that of this cluster is ${namespace}`);
    if ('identity' in method.request.fields) request.identity = identityOf(caller, request.identity);
    const update = request.request?.meta;
    if (update) update.identity = identityOf(caller, update.identity);
    const service = (connection as unknown as Record<string, Record<string, (request: object) => Promise<object>>>)[method.service]!;
    const send = (): Promise<object> => connection.withMetadata(metadata, () => service[method.property]!(request));
    const guards = { ...clientGuards(call), ...workerGuards(call) } as Record<string, AnyGuard | undefined>;
    const guard = guards[method.property];
    if (guard) return (await guard(request, send)) as object;
    call.access.assertAdministrator(`call ${method.name}`);
    report({ action: '', resources: [] });
    return await send();
  }

  return {
    secret,
    keyOfUser,
    logIn: (apiKey, address) => callers.logIn(apiKey, address),
    callerOfKey: (accessKeyId, address) => callers.ofAccessKey(accessKeyId, address),
    async call(caller, name, request, signal, options = {}) {
      const method = METHODS.get(name);
      if (!method) throw new GateError(STATUS.Unimplemented, `the gate does not know the method ${name}`);
      const ended = new AbortController();
      // Clients retry this status, and then learn whether their key is still accepted.
      const end = (reason: string): void => ended.abort(new GateError(STATUS.Unavailable, reason));
      const onLeft = (): void => end('the client has left');
      const stopWatching = caller.watch(end);
      signal.addEventListener('abort', onLeft);
      openCalls.add(end);
      try {
        signal.throwIfAborted();
        const answer = await connection.withDeadline(options.deadlineMs ?? Date.now() + TIMEOUT_MS, () =>
          connection.withAbortSignal(ended.signal, () => guardAndSend(caller, method, request, options)),
        );
        ended.signal.throwIfAborted();
        return method.response.create(answer);
      } catch (error) {
        throw ended.signal.reason ?? asGateError(error);
      } finally {
        openCalls.delete(end);
        signal.removeEventListener('abort', onLeft);
        stopWatching();
      }
    },
  };
}

/** Histories and the Web UI show this as who has acted. */
function identityOf({ name }: GateCaller, claimed: string | undefined): string {
  const user = userOfIdentity(name);
  return claimed && claimed !== user ? `${user} (${claimed})` : user;
}

export const reportTo =
  (audit: AuditLog | undefined, { actor }: Pick<GateCaller, 'actor'>, { name }: { name: string }): Report =>
  ({ action, resources, refusal }) =>
    audit?.record('temporal', actor, { action: name, resource: [...resources.slice(0, 1), action].join(' '), refusal });

function asGateError(error: unknown): GateError {
  if (error instanceof GateError) return error;
  if (hasCode(error, 'PermissionDenied')) return new GateError(STATUS.PermissionDenied, error.reason);
  if (isDatabaseUnavailable(error)) return new GateError(STATUS.Unavailable, "the gate can't reach Postgres now");
  if (hasCode(error, 'Unavailable', 'DeadlineExceeded')) return new GateError(STATUS.Unavailable, error.reason);
  if (!isGrpcServiceError(error)) return new GateError(STATUS.Internal, messageOf(error));
  return new GateError(error.code, error.details, error.metadata.get('grpc-status-details-bin')[0] as Buffer | undefined);
}
