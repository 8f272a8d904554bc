/**
 * The file names in a backup store. A *set* is one backup of the cluster, and its *parts* are Temporal, Postgres, Nuwa and so on.
 *
 *     backup.json                 format, and the cluster that owns the backups
 *     sets/<set>/begun.json       start time of a set that is being written
 *     sets/<set>/parts/…          records of the parts that are saved so far
 *     sets/<set>/manifest.json    the complete description; written last
 *     chunks/…                    shared by all sets
 */
const SETS = 'sets/';
export const OWNER_FILE = 'backup.json';
export const CHUNKS = 'chunks/';

export const setPrefix = (set: string): string => `${SETS}${set}/`;
export const begunFile = (set: string): string => `${setPrefix(set)}begun.json`;
export const manifestFile = (set: string): string => `${setPrefix(set)}manifest.json`;
export const partFile = (set: string, part: string): string => `${setPrefix(set)}parts/${part}.json`;

/** Names the record of the chunk-copying step that started at this position in the list of chunks. */
export const chunkStepPart = (position: number): string => `${CHUNK_STEP_PREFIX}${String(position).padStart(12, '0')}`;
export const isChunkStepFile = (file: string): boolean => file.includes(`/parts/${CHUNK_STEP_PREFIX}`);
const CHUNK_STEP_PREFIX = 'chunks-';

/** A set's name, for example `20261221T053000Z-3fa2c1`, so that names sort by time. */
export function setName(nowMs: number, random: string): string {
  return `${new Date(nowMs).toISOString().replaceAll(/[-:]|\.\d+/g, '')}-${random.replaceAll('-', '').slice(0, 6)}`;
}

export const isSetName = (name: string): boolean => /^\d{8}T\d{6}Z-[0-9a-f]{6}$/.test(name);

export interface SetState {
  set: string;
  /** Whether it has a manifest. */
  finished: boolean;
  /** Whether it is finished, and has the contents of all of Pangu's files. */
  hasAllFiles: boolean;
}

/** The finished sets beyond the newest `keep`, which can be deleted. The newest set that has all files is always kept. */
export function setsToRemove(sets: readonly SetState[], keep: number): string[] {
  const finished = sets.filter(({ finished }) => finished).sort((a, b) => (a.set < b.set ? 1 : -1));
  const newestComplete = finished.find(({ hasAllFiles }) => hasAllFiles)?.set;
  return finished
    .slice(keep)
    .map(({ set }) => set)
    .filter((set) => set !== newestComplete);
}
