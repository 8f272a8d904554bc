/**
 * The storage mark detects parts of a cluster's state (Nuwa, Temporal and every disk) that do not belong to its database. The mark is an id and a
 * generation. The database increases the generation every minute, and sends the mark to the parts, which store and confirm it. So a part with a
 * higher generation than the database shows that the database was restored from an older copy. A part with a lower generation than it once confirmed
 * was itself restored from an older copy.
 */
import { z } from 'zod';

export const storageMarkSchema = z.object({
  id: z.string().min(1).max(64),
  generation: z.int().min(0),
  /** When the database reached this generation. */
  atMs: z.number(),
});
export type StorageMark = z.infer<typeof storageMarkSchema>;

/** How the mark of a part compares with that of the database. */
export type MarkStatus =
  | 'fits'
  | 'new' // it has no mark and never confirmed one
  | 'lost' // it has no mark, but has confirmed one: it was emptied, or replaced by a copy from before the first mark
  | 'foreign' // it belongs to another cluster
  | 'older' // it was restored from an older copy
  | 'ahead'; // the database was restored from an older copy

/** Compares a part's mark with the database's. `confirmed`: the last generation that the part has confirmed. */
export function markStatusOf(
  mark: StorageMark | undefined,
  database: Omit<StorageMark, 'atMs'>,
  confirmed: number | undefined,
): MarkStatus {
  if (!mark) return confirmed === undefined ? 'new' : 'lost';
  if (mark.id !== database.id) return 'foreign';
  if (mark.generation > database.generation) return 'ahead';
  return confirmed !== undefined && mark.generation < confirmed ? 'older' : 'fits';
}
