/**
 * Decides whether the four parts of a cluster (database, Nuwa, Temporal, disks) belong together, by comparing the storage mark (an id and a
 * generation number) that each part keeps. A part may have been lost, restored from an older copy, or taken from another cluster, and starting anyway
 * would mix the files, locks or jobs of two histories. A part whose mark matches the database's has the status `fits`.
 */
import { markStatusOf, type StorageMark } from '../../services/pangu/core/storage-mark.ts';

export const PARTS = ['postgres', 'nuwa', 'temporal', 'disks'] as const;
export type PartName = (typeof PARTS)[number];

export interface FoundDisk {
  id: string;
  node: string;
  path: string;
  mark: StorageMark | undefined;
  /** Ids of some of the disk's chunks, if it has chunks but no storage mark. */
  sample: readonly string[];
}

export interface FoundParts {
  database: {
    mark: StorageMark | undefined;
    /** The last generation that each part confirmed to the database, by name: `nuwa`, `temporal` or `disk/<id>`. */
    confirmed: ReadonlyMap<string, { node: string | null; generation: number }>;
    /** Whether the database knows any chunks. */
    hasChunks: boolean;
    /** How many chunks of all disks' samples the database knows. */
    knownOfSamples: number;
  };
  nuwa: StorageMark | undefined;
  /** Absent if the cluster uses an external Temporal server, which gets no storage mark. */
  temporal?: { mark: StorageMark | undefined };
  disks: readonly FoundDisk[];
}

/** A part that does not match the others. `found` describes the evidence. */
export interface PartMismatch {
  part: PartName;
  found: string;
}

export function findPartMismatches({ database, nuwa, temporal, disks }: FoundParts): PartMismatch[] {
  const { mark, confirmed } = database;
  const marks = [nuwa, temporal?.mark, ...disks.map((disk) => disk.mark)].filter((found) => found !== undefined);
  const samples = disks.reduce((sum, { sample }) => sum + sample.length, 0);
  if (!mark) {
    if (marks.length > 0)
      return [{ part: 'postgres', found: `it is new, or older than all marks; the other parts have seen ${describeMark(newest(marks))}` }];
    if (samples > 0 && database.knownOfSamples * 2 < samples)
      return [{ part: 'postgres', found: 'it does not know most of the chunks on the disks' }];
    return [];
  }
  const others = marks.filter(({ id }) => id !== mark.id);
  if (others.length > 0 && others.length === marks.length && new Set(others.map(({ id }) => id)).size === 1)
    return [{ part: 'postgres', found: `it belongs to another cluster (${mark.id}) than all other parts (${others[0]!.id})` }];
  const ahead = marks.filter(({ id, generation }) => id === mark.id && generation > mark.generation);
  if (ahead.length > 0)
    return [
      { part: 'postgres', found: `it is an older copy, of ${describeMark(mark)}; other parts have seen ${describeMark(newest(ahead))}` },
    ];

  const mismatches: PartMismatch[] = [];
  const judge = (part: 'nuwa' | 'temporal', found: StorageMark | undefined): void => {
    const generation = confirmed.get(part)?.generation;
    const status = markStatusOf(found, mark, generation);
    if (status === 'lost')
      mismatches.push({ part, found: `it is empty, or older than its first mark; it had confirmed generation ${generation}` });
    if (status === 'foreign') mismatches.push({ part, found: `it belongs to another cluster (${found!.id}, not ${mark.id})` });
    if (status === 'older')
      mismatches.push({ part, found: `it is an older copy, of ${describeMark(found!)}; it was in use until generation ${generation}` });
  };
  judge('nuwa', nuwa);
  if (temporal) judge('temporal', temporal.mark);
  const onDisks = judgeDisks(disks, mark, database);
  if (onDisks !== undefined) mismatches.push({ part: 'disks', found: onDisks });
  return mismatches;
}

/** One emptied or outdated disk is harmless: its chunks are copied again from other disks. It matters only if no intact disk is left. */
function judgeDisks(disks: readonly FoundDisk[], mark: StorageMark, { confirmed, hasChunks }: FoundParts['database']): string | undefined {
  const foreign = disks.find((disk) => disk.mark && disk.mark.id !== mark.id);
  if (foreign) return `${foreign.path} belongs to another cluster (${foreign.mark!.id}, not ${mark.id})`;
  const hadDisks = [...confirmed.keys()].some((name) => name.startsWith('disk/'));
  if (!hasChunks || !hadDisks) return undefined;
  const statuses = disks.map((disk) => markStatusOf(disk.mark, mark, confirmed.get(`disk/${disk.id}`)?.generation));
  if (statuses.includes('fits')) return undefined;
  return statuses.includes('older')
    ? 'every disk is an older copy of itself'
    : 'every disk is missing, empty or new, but the database knows chunks';
}

const newest = (marks: readonly StorageMark[]): StorageMark => marks.reduce((a, b) => (b.generation > a.generation ? b : a));

/** The generation increases every minute, so minutes are precise enough. */
const describeMark = ({ generation, atMs }: StorageMark): string =>
  `generation ${generation} (${new Date(atMs).toISOString().slice(0, 16)}Z)`;
