import { PanguError } from '../../contract.ts';
import type { MasterContext } from '../context.ts';
import { recoverFile } from '../files/recover-file.ts';
import { recoverRandomFile } from '../random/random-recovery.ts';

/** Releases a writer's lease by recovering its file. A repeated call finds the file closed, or with another writer. */
export async function release(context: MasterContext, { file, epoch }: { file: string; epoch: number }) {
  // The recovery for the other kind of file finds nothing to do.
  const [appended, random] = [await recoverFile(context, file, { epoch }), await recoverRandomFile(context, file, { epoch })];
  const outcome = appended === 'moved' ? random : appended;
  if (outcome === 'missing') throw new PanguError('EIO', 'the end of the file is on servers that are down', { details: { file } });
  return { state: 'closed' as const };
}
