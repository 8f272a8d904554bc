import * as holds from '../chunks/hold-deletions.ts';
import type { MasterContext, Reply, Request } from '../context.ts';

/** Suspends the deletion of chunk files for `forMs`, so that a backup can still read the chunks of removed files. 0 ends the hold. */
export async function holdDeletions({ db }: MasterContext, { holder, forMs }: Request<'holdDeletions'>): Promise<Reply<'holdDeletions'>> {
  return { holds: await holds.holdDeletions(db, holder, forMs) };
}
