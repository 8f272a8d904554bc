import { z } from 'zod';
import { tryOr } from '../../base/errors.ts';

/**
 * State of one disk of a chunk server. `healthy`: accepts chunks; `retiring`: no longer configured, or too slow, so its chunks are moved to other
 * disks and it accepts none; `failed`: returned errors, unused until the server restarts; `missing`: has disappeared; `refused`: belongs to another
 * node or cluster.
 */
export const DISK_STATES = ['healthy', 'retiring', 'failed', 'missing', 'refused'] as const;
export type DiskState = (typeof DISK_STATES)[number];

export const diskSpaceSchema = z.object({
  id: z.string(),
  path: z.string(),
  state: z.enum(DISK_STATES),
  freeBytes: z.number().min(0),
  totalBytes: z.number().min(0),
  /** Why the disk is not healthy. */
  reason: z.string().optional(),
});
export type DiskSpace = z.infer<typeof diskSpaceSchema>;

/** A disk and its device: two directories on one device share its space. */
export interface MeasuredDisk extends DiskSpace {
  device: string;
  /** Running operations. */
  busy: number;
}

export interface ServerSpace {
  /** Each device counts once. */
  freeBytes: number;
  totalBytes: number;
  /** The largest free space on a single disk, which limits the size of a chunk. */
  chunkRoomBytes: number;
  /** Average number of running operations per disk. */
  busy: number;
}

/** The total space of a server on disks that accept chunks. */
export function totalSpaceOf(disks: readonly MeasuredDisk[]): ServerSpace {
  const healthy = disks.filter(({ state }) => state === 'healthy');
  const devices = [...new Map(healthy.map((disk) => [disk.device, disk])).values()];
  const sum = (measure: (disk: MeasuredDisk) => number, list: readonly MeasuredDisk[]): number =>
    list.reduce((total, disk) => total + measure(disk), 0);
  return {
    freeBytes: sum(({ freeBytes }) => freeBytes, devices),
    totalBytes: sum(({ totalBytes }) => totalBytes, devices),
    chunkRoomBytes: Math.max(0, ...healthy.map(({ freeBytes }) => freeBytes)),
    busy: healthy.length === 0 ? 0 : sum(({ busy }) => busy, healthy) / healthy.length,
  };
}

/** Encodes the disks as one string for the server's registration in Nuwa, whose attributes must be simple values. */
export function disksToText(disks: readonly MeasuredDisk[]): string {
  return JSON.stringify(disks.map(({ device: _, busy: __, ...reported }) => reported));
}

/** Returns an empty list for missing text or an unknown format. */
export function disksFromText(text: unknown): DiskSpace[] {
  if (typeof text !== 'string') return [];
  return tryOr(() => z.array(diskSpaceSchema).parse(JSON.parse(text)), []);
}
