import type { WorkStep } from '../../services/base/stepped-state.ts';
import type { ServiceClient } from '../../services/kuafu/contract.ts';
import type { OtsStepRequest, otsWorkService } from '../../services/ots/work-contract.ts';
import { withHeartbeats } from '../heartbeats.ts';
import { stepInShortCalls } from '../step-in-short-calls.ts';

export interface OtsServices {
  otsWork: ServiceClient<typeof otsWorkService>;
}

/** The activities of long OTS tasks; `otsWork` is their RPC client. `otsAbandon` records that one has failed or was cancelled. */
export function createOtsSteps({ otsWork }: OtsServices) {
  return {
    /** Runs the next part of a long OTS task, such as a backup or an index build, on a frontend (OTS server). Failures: WorkFailed. */
    otsStep: (request: OtsStepRequest): Promise<WorkStep> =>
      stepInShortCalls(request, (piece, options) => otsWork.step(piece, options), ['WorkFailed']),
    otsAbandon: async (request: Parameters<typeof otsWork.abandon>[0]): Promise<void> => {
      await withHeartbeats(() => otsWork.abandon(request, { timeoutMs: 600_000 }));
    },
  };
}
