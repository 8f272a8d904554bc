import { PanguError } from '../../contract.ts';
import type { MasterContext } from '../context.ts';
import { recoverFile } from '../files/recover-file.ts';
import { recoverRandomFile } from '../random/random-recovery.ts';

/** Releases a writer's lease by closing its file as if the writer had crashed. A repeated call finds the file closed, or with another writer. */
export async function release(context: MasterContext, { file, epoch }: { file: string; epoch: number }) {
  // Try both the append-only and the random-access recovery. The one for the wrong kind does nothing and returns `moved`.
  const [appended, random] = [await recoverFile(context, file, { epoch }), await recoverRandomFile(context, file, { epoch })];
  const outcome = appended === 'moved' ? random : appended;
  if (outcome === 'missing') throw new PanguError('EIO', 'the end of the file is on servers that are down', { details: { file } });
  return { state: 'closed' as const };
}
