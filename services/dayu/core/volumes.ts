/**
 * Chooses the *volume set* (numbered group of persistent directories) for an instance of a role. The set's record in Nuwa names the node with the
 * newest directory and the instance that uses it. Only that instance may record *copies*, the set's backups in Pangu. So an instance that is cut off
 * from the cluster can keep writing to its own disk, but none of that reaches the copies, and the next user starts from the last copy. In the record:
 * 1. `generation` increases whenever the set starts on another disk. A directory whose generation differs from the record is outdated.
 * 2. If `inUse` is false, the copies are complete.
 * 3. `node` is absent if the set was removed. The record stays, because nodes that are down may still have a directory.
 */
import { z } from 'zod';

export const volumeSetSchema = z.object({
  node: z.string().optional(),
  /** The instance that used the set last. The name is unique on its node. */
  instance: z.string(),
  inUse: z.boolean(),
  generation: z.int(),
  /** The Nuwa revision of the node's registration when the instance took the set. It differs from the current one if the node has been away since. */
  registration: z.int().optional(),
  /** The last copy of each volume. */
  copies: z.record(
    z.string(),
    z.object({
      /** Base name of the copy's files in Pangu, without extension. */
      name: z.string(),
      atMs: z.number(),
      bytes: z.number(),
      files: z.int(),
    }),
  ),
  /** Why the last copy failed, by volume. */
  problems: z.record(z.string(), z.string()).optional(),
});
export type VolumeSet = z.output<typeof volumeSetSchema>;

/** The tombstone of a removed set. It stays, so that nodes delete their directories of the set. */
export const removedSet = ({ instance, generation }: VolumeSet): VolumeSet => ({
  instance,
  inUse: false,
  generation: generation + 1,
  copies: {},
});

/** The id of a set among those of its application. */
export const volumeSetId = (role: string, number: number): string => `${role}/${number}`;
/** Nuwa parent of an application's volume set records, each named by its id. */
export const volumeSetsPath = (application: string): string => `/dayu/volumes/${application}`;
export const volumeSetPath = (application: string, role: string, number: number): string =>
  `${volumeSetsPath(application)}/${volumeSetId(role, number)}`;
/** Directory in Pangu with the copies of a set. Below it, each volume has a directory. */
export const copiesDirectory = (application: string, id: string): string => `/.dayu/volumes/${application}/${id}`;

/**
 * How long to wait for a node that has just come back to release its sets. It needs a few seconds to learn that its instances run elsewhere, and more
 * to stop them. This is less than the time that a rollout gives an instance to become healthy.
 */
const RETURNING_MS = 20_000;
/** A released set is reserved for this long, because an instance that is replaced by a newer version releases its set briefly. */
const RESERVED_MS = 5_000;

export interface VolumeState {
  role: string;
  /** The instance that needs a set, and its node. */
  node: string;
  instance: string;
  sets: readonly { number: number; set: VolumeSet /** Time since the record last changed. */; unchangedMs: number }[];
  /** The generation of each set's directory on this node, by set number. */
  directories: ReadonlyMap<number, number>;
  /** The nodes that are up. */
  nodes: ReadonlyMap<string, { registration: number; upMs: number }>;
}

export type VolumeChoice = { kind: 'take'; number: number } | { kind: 'wait'; why: string };

/** Prefers the set that the instance had, then one whose directory is on this node, then one that has a copy and no user, then a new one. */
export function chooseVolumeSet({ role, node, instance, sets, directories, nodes }: VolumeState): VolumeChoice {
  if (!nodes.has(node)) return { kind: 'wait', why: `${node} to be registered in Nuwa` };
  type Known = (typeof sets)[number];
  const take = ({ number }: { number: number }): VolumeChoice => ({ kind: 'take', number });
  const isOwn = ({ set }: Known): boolean => set.node === node && set.instance === instance;
  const isHere = ({ number, set }: Known): boolean => set.node === node && directories.get(number) === set.generation;
  const hasCopy = ({ set }: Known): boolean => Object.keys(set.copies).length > 0;
  const isLost = ({ set }: Known): boolean => set.node !== undefined && !nodes.has(set.node);
  const free = sets.filter(({ set }) => set.node !== undefined && !set.inUse);
  const own = sets.find((each) => isOwn(each) && each.set.inUse) ?? free.find((each) => isOwn(each) && isHere(each));
  if (own) return take(own);
  // A directory without a record occurs only if Nuwa was set up from scratch.
  const forgotten = [...directories.keys()].find((number) => !sets.some((each) => each.number === number));
  if (forgotten !== undefined) return take({ number: forgotten });

  const isUnreserved = ({ unchangedMs }: Known): boolean => unchangedMs >= RESERVED_MS;
  const released = [...free.filter(isHere), ...free.filter((each) => !isHere(each) && hasCopy(each))];
  const found =
    released.find((each) => isHere(each) && isUnreserved(each)) ??
    sets.find((each) => isLost(each) && hasCopy(each)) ??
    released.find(isUnreserved);
  if (found) return take(found);
  if (released[0]) return { kind: 'wait', why: `volume ${volumeSetId(role, released[0].number)}, which another instance has just left` };
  const returning = sets.find(({ set }) => {
    const holder = nodes.get(set.node ?? '');
    return holder && set.inUse && set.registration !== holder.registration && holder.upMs < RETURNING_MS;
  });
  if (returning)
    return { kind: 'wait', why: `volume ${volumeSetId(role, returning.number)}, with which ${returning.set.node} has just come back` };

  const taken = new Set(sets.flatMap(({ number, set }) => (set.node === undefined ? [] : [number])));
  for (let number = 1; ; number++) if (!taken.has(number)) return take({ number });
}

/** The set's record once this instance has taken it. If the newest directory is not on this node, a new generation begins. */
export function takenSet(
  { node, instance, directories, nodes }: VolumeState,
  number: number,
  set: VolumeSet | undefined,
): { set: VolumeSet; isHere: boolean } {
  const directory = directories.get(number);
  const isHere = directory !== undefined && (set === undefined || (set.node === node && set.generation === directory));
  const isSameUser = set?.inUse && set.node === node && set.instance === instance;
  const registration = isSameUser ? set.registration : nodes.get(node)?.registration;
  const generation = isHere ? directory : (set?.generation ?? 0) + 1;
  return {
    set: { node, instance, inUse: true, generation, ...(registration === undefined ? {} : { registration }), copies: set?.copies ?? {} },
    isHere,
  };
}
