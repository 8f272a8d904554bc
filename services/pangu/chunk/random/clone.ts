import { messageOf } from '../../../base/errors.ts';
import { inParallel } from '../../../base/in-parallel.ts';
import { ChunkError } from '../../chunk-contract.ts';
import type { ChunkServerContext, Request } from '../context.ts';

/** Chunks are cloned concurrently, so that they share the fsyncs of their directories. */
const AT_ONCE = 32;

/** Clones chunks of a random-access file, copy-on-write; one failure does not stop the others. `version` and `stampMin` rule out a stale source. */
export async function clone({ node, random: store, draining, log }: ChunkServerContext, { chunks }: Request<'randomClone'>) {
  if (draining.on) throw new ChunkError('Draining', `${node} is being drained and takes no new chunks`);
  await store.prepareClones(chunks.map(({ from }) => from));
  const failed: { chunk: string; reason: string }[] = [];
  await inParallel(chunks, AT_ONCE, ({ from, version, stampMin, chunk }) =>
    store.clone(from, { version, stampMin, chunk }).catch((error) => {
      log.warn({ chunk: from, error: messageOf(error) }, 'random.clone.failed');
      failed.push({ chunk, reason: messageOf(error) });
    }),
  );
  return { failed };
}
