import type { ChunkStore } from '../chunk-store.ts';
import type { RandomStore } from '../random/random-store.ts';
import type { Quarantine } from './quarantine.ts';

/** The non-empty quarantines of a chunk server, each with a directory on its disk. */
export function quarantinesOf(store: ChunkStore, random: RandomStore): { directory: string; quarantine: Quarantine }[] {
  const all = [
    ...store.disks.usable.map(({ path, quarantine }) => ({ directory: path, quarantine })),
    ...(random.quarantine ? [{ directory: random.path, quarantine: random.quarantine }] : []),
  ];
  return all.filter(({ quarantine }) => !quarantine.isEmpty);
}
