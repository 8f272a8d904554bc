import { eq } from 'drizzle-orm';
import { narrowKey as narrow } from '../../access-keys/client.ts';
import { buckets } from '../tables.ts';
import type { AdminContext, Caller, Request } from './context.ts';

/** Reduces an access key's rights. A bucket's owner may do everything with the bucket, so the key's buckets are transferred to the caller. */
export const narrowKey = (context: AdminContext, request: Request<'narrowKey'>, caller: Caller): Promise<Record<string, never>> =>
  narrow(context, request, caller, (tx) => tx.update(buckets).set({ owner: caller.name }).where(eq(buckets.owner, request.accessKeyId)));
