import type { z } from 'zod';
import type { KeysContext } from '../../access-keys/client.ts';
import type { CallContext } from '../../kuafu/contract.ts';
import type { ossService } from '../contract.ts';
import type { ObjectStore } from '../store-contract.ts';

/** Dependencies of the RPC calls that administer buckets and access keys. */
export interface AdminContext extends KeysContext {
  readonly store: Pick<ObjectStore, 'createBucket' | 'removeBucket' | 'changeBucket' | 'uploads'>;
}

export type Caller = CallContext['caller'];
type Methods = (typeof ossService)['methods'];
export type Request<Name extends keyof Methods> = z.output<Methods[Name]['request']>;
export type Reply<Name extends keyof Methods> = z.input<Methods[Name]['response']>;
