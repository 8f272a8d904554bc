import { type AuditLog, callerActor } from '../audit/contract.ts';
import type { CallContext, ServiceHandlers } from '../kuafu/contract.ts';
import { callerMay } from '../kuafu/guard-contract.ts';
import type { otsService } from './contract.ts';
import type { Frontend } from './frontend.ts';
import type { Call } from './ops/call.ts';
import { answerCall } from './ops/calls.ts';
import { listLimits, setLimit } from './ops/limits.ts';

/** Handlers for the OTS calls that arrive through Kuafu instead of HTTP, authenticated by a token. `frontend` is this server's state. */
export function otsHandlers(frontend: Frontend, audit?: AuditLog): ServiceHandlers<typeof otsService> {
  const callOf = (action: string, { caller, peer }: CallContext): Call => ({
    ...frontend,
    action,
    caller: {
      name: caller.name,
      may: (operation, resource) => callerMay(caller, operation, resource),
      record: (access) => audit?.record('ots', callerActor(caller, peer), access),
    },
  });
  return {
    call: async ({ action, request }, context) => ({ answer: await answerCall(callOf(action, context), request) }),
    async setLimit(limit, context) {
      await setLimit(callOf('SetLimit', context), limit);
      return {};
    },
    limits: async (_request, context) => ({ limits: await listLimits(callOf('ListLimits', context)) }),
  };
}
