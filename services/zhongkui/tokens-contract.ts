import { z } from 'zod';
import { defineService, idempotentMethod } from '../kuafu/contract.ts';
import { ZhongkuiError } from './contract.ts';

/** The RPC service with which processes renew their tokens. It is registered in Nuwa only if the role `zhongkui` has the issuer's key. */
export const ZHONGKUI_TOKENS_SERVICE = 'zhongkui-tokens';

export const tokensService = defineService(ZHONGKUI_TOKENS_SERVICE, {
  errors: ZhongkuiError,
  methods: {
    /** Issues the next token for the caller's own key. `id` is that of the current token; `publicKey` is PEM. Errors: NoSuchKey, TokenRevoked. */
    renew: idempotentMethod({
      request: z.object({ id: z.string().regex(/^[\w-]{1,64}$/), publicKey: z.string().max(1_024) }),
      response: z.object({ token: z.string() }),
      access: 'identified',
    }),
  },
});
