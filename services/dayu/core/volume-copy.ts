/**
 * A copy in Pangu of a volume (an instance's persistent directory) consists of a *manifest*, which lists all files with the locations of their
 * blocks, and *packs*, files of concatenated blocks. Each copy adds at most one pack, with the blocks that no earlier pack has. So a copy is cheap
 * for Pangu, however many files a volume has.
 */
import { z } from 'zod';

export const BLOCK_BYTES = 1024 * 1024;
/** If a copy has more packs than this, the blocks of all but the largest `PACKS_MAX / 2` are copied into the new pack. */
const PACKS_MAX = 32;
/** Worst-case timestamp granularity. A file that changed this shortly before it was read may have changed again with the same timestamp. */
const GRANULARITY_MS = 1_000;

const blockSchema = z.object({ hash: z.string(), pack: z.string(), offset: z.int(), bytes: z.int() });
export type Block = z.output<typeof blockSchema>;

const entrySchema = z.discriminatedUnion('kind', [
  z.object({ kind: z.literal('directory'), path: z.string(), mode: z.int() }),
  z.object({ kind: z.literal('link'), path: z.string(), target: z.string() }),
  z.object({
    kind: z.literal('file'),
    path: z.string(),
    mode: z.int(),
    bytes: z.int(),
    modifiedAtMs: z.number(),
    /** The file's ctime, by the node's clock. */
    changedAtMs: z.number(),
    blocks: z.array(blockSchema),
  }),
]);
/** An entry of a manifest. Each directory is listed before its content. */
export type CopiedEntry = z.output<typeof entrySchema>;
export type CopiedFile = Extract<CopiedEntry, { kind: 'file' }>;
/** An entry as it is on the disk, before its blocks are known. */
export type FoundEntry = Exclude<CopiedEntry, CopiedFile> | Omit<CopiedFile, 'blocks'>;

export const manifestSchema = z.object({
  beganAtMs: z.number(),
  packs: z.array(z.object({ name: z.string(), bytes: z.int() })),
  entries: z.array(entrySchema),
});
export type Manifest = z.output<typeof manifestSchema>;

const NUMBER_DIGITS = 8;

/** Copy names sort by age. They start with the volume's generation, which grows when it moves, so a former holder can't overwrite newer copies. */
export function nextCopyName(generation: number, last: string | undefined): string {
  const [lastGeneration, lastNumber] = (last ?? '').split('-').map(Number);
  const number = lastGeneration === generation ? lastNumber! + 1 : 1;
  return [generation, number].map((each) => String(each).padStart(NUMBER_DIGITS, '0')).join('-');
}

export const NO_COPY: Manifest = { beganAtMs: 0, packs: [], entries: [] };

/** The blocks of the last copy that the next copy can reuse. */
export interface ReusableBlocks {
  /** The blocks of a file that has not changed since. */
  blocksOf(found: FoundEntry): readonly Block[] | undefined;
  blockWith(hash: string): Block | undefined;
}

/** Finds the reusable blocks. Blocks in packs that are mostly garbage, or in the smaller of too many packs, are copied again, which compacts them. */
export function reusableBlocks({ beganAtMs, packs, entries }: Manifest): ReusableBlocks {
  const files = entries.filter((entry) => entry.kind === 'file');
  const byHash = new Map(files.flatMap(({ blocks }) => blocks.map((block) => [block.hash, block])));
  const used = new Map<string, number>();
  for (const { pack, bytes } of byHash.values()) used.set(pack, (used.get(pack) ?? 0) + bytes);
  const usefulPacks = packs.filter(({ name, bytes }) => (used.get(name) ?? 0) * 2 >= bytes).sort((a, b) => b.bytes - a.bytes);
  const keptPacks = new Set((usefulPacks.length > PACKS_MAX ? usefulPacks.slice(0, PACKS_MAX / 2) : usefulPacks).map(({ name }) => name));
  const byPath = new Map(files.map((file) => [file.path, file]));
  return {
    blocksOf(found) {
      const before = byPath.get(found.path);
      if (!before || found.kind !== 'file' || !before.blocks.every(({ pack }) => keptPacks.has(pack))) return undefined;
      const isSame = before.bytes === found.bytes && before.modifiedAtMs === found.modifiedAtMs && before.changedAtMs === found.changedAtMs;
      return isSame && found.changedAtMs < beganAtMs - GRANULARITY_MS ? before.blocks : undefined;
    },
    blockWith(hash) {
      const block = byHash.get(hash);
      return block && keptPacks.has(block.pack) ? block : undefined;
    },
  };
}

/** The packs that these entries need. */
export function packsOf(entries: readonly CopiedEntry[], known: Manifest['packs']): Manifest['packs'] {
  const needed = new Set(entries.flatMap((entry) => (entry.kind === 'file' ? entry.blocks.map(({ pack }) => pack) : [])));
  return known.filter(({ name }) => needed.has(name));
}

/** Whether two copies have the same files, whatever their age. */
export function isSameContent(a: Manifest, b: Manifest): boolean {
  const text = ({ entries }: Manifest): string =>
    JSON.stringify(
      entries.map((entry) => (entry.kind === 'file' ? { ...entry, changedAtMs: 0, blocks: entry.blocks.map(({ hash }) => hash) } : entry)),
    );
  return a.entries.length === b.entries.length && text(a) === text(b);
}
