/** When a database must stop growing: at its own limit, or before the disk of its node is full. Postgres crashes if it can't write its log. */
import { DISK_LEVELS, type DiskLevel } from '../keeper-contract.ts';

const MIB = 1_048_576;

/** Each level begins at this share of the limit, or when the disk has no more than this free. */
const BEGINS: Readonly<Record<Exclude<DiskLevel, 'ok'>, { share: number; freeBytes: number }>> = {
  warning: { share: 0.8, freeBytes: 1_024 * MIB },
  readOnly: { share: 0.95, freeBytes: 512 * MIB },
  closed: { share: 1.1, freeBytes: 256 * MIB },
};
/** With less free space, log that can't be archived is dropped. By then nobody writes any more. */
export const DROP_LOG_FREE_BYTES = 128 * MIB;
/** A copy for a trial restore or an upgrade must leave this much, or it would stop the writes. */
export const ROOM_TO_SPARE_BYTES = BEGINS.readOnly.freeBytes + 128 * MIB;
/** A level ends only with some room to spare, so that it doesn't come and go. */
const SPARE = { share: 0.03, freeBytes: 64 * MIB };

export function diskLevel(now: { usedBytes: number; freeBytes: number }, limitBytes: number, before: DiskLevel): DiskLevel {
  const holds = (level: DiskLevel): boolean => {
    if (level === 'ok') return true;
    const spare = DISK_LEVELS.indexOf(before) >= DISK_LEVELS.indexOf(level) ? 1 : 0;
    const { share, freeBytes } = BEGINS[level];
    return now.usedBytes >= limitBytes * (share - spare * SPARE.share) || now.freeBytes <= freeBytes + spare * SPARE.freeBytes;
  };
  return DISK_LEVELS.findLast(holds)!;
}
