import { ChunkError } from '../../chunk-contract.ts';
import type { ChunkServerContext, Request } from '../context.ts';

/** Stops putting new chunks on a disk until the server restarts. The balancing loop then moves its chunks to the other disks. */
export async function retireDisk({ store: { disks }, log }: ChunkServerContext, { path }: Request<'retireDisk'>) {
  const disk = disks.all.find((each) => each.path === path);
  if (!disk) throw new ChunkError('DiskFailed', `this server has no disk ${path}`);
  if (!disks.all.some((other) => other !== disk && other.acceptsChunks))
    throw new ChunkError('NoSpace', `no other disk of this server takes chunks`);
  disk.retiring = true;
  log.warn({ path }, 'disk.retiring');
  return {};
}
