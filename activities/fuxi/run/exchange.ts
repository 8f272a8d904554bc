import { type AttemptId, attemptTokenParts } from '../../../services/fuxi/attempt-contract.ts';
import { NODE_LEVEL } from '../../../services/fuxi/labels-contract.ts';
import type { Exchange, GrantSignal } from '../../../services/fuxi/master-contract.ts';
import { revoke, tokenIdOf } from '../../../services/zhongkui/client.ts';
import type { FuxiServices } from '../services.ts';

/** Revocations are kept this long. Tubo issues tokens for only 15 minutes, so all revoked tokens have expired by then. */
const REVOKED_MS = 3_600_000;

/**
 * Sends FuxiMaster the full demand and the held containers of one TaskMaster. Returns a grant if one is possible at once (later ones arrive as
 * signals), or in `never` why the current cluster can't ever meet the request. `givenUp` lists attempts that may still be running on an unresponsive
 * node. Their tokens are revoked first, so that they can't write any more.
 */
export function createExchange({ fuxiMaster, nuwa }: Pick<FuxiServices, 'fuxiMaster' | 'nuwa'>) {
  return async function exchange(request: Exchange, givenUp: AttemptId[] = []): Promise<{ never?: string; grant?: GrantSignal }> {
    const expiresAtMs = Date.now() + REVOKED_MS;
    for (const attempt of givenUp)
      await revoke(nuwa, { of: tokenIdOf(...attemptTokenParts(attempt)), reason: 'the attempt was killed', expiresAtMs });
    const { never, grant } = await fuxiMaster.exchange({ ...request, labels: { ...request.labels, ...NODE_LEVEL } }, { timeoutMs: 5_000 });
    return { ...(never === undefined ? {} : { never }), ...(grant ? { grant } : {}) };
  };
}
