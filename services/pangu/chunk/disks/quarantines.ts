import type { ChunkStore } from '../chunk-store.ts';
import type { RandomStore } from '../random/random-store.ts';
import type { Quarantine } from './quarantine.ts';

/** The non-empty quarantines (holding areas for chunk files that the database does not know) of ordinary and random-access chunks. */
export function quarantinesOf(store: ChunkStore, random: RandomStore): { directory: string; quarantine: Quarantine }[] {
  const all = [
    ...store.disks.usable.map(({ path, quarantine }) => ({ directory: path, quarantine })),
    ...(random.quarantine ? [{ directory: random.path, quarantine: random.quarantine }] : []),
  ];
  return all.filter(({ quarantine }) => !quarantine.isEmpty);
}
