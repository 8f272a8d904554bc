/** Decides when a database must stop growing: at its size limit, or before its node's disk is full. Postgres crashes if it can't write WAL. */
import { DISK_LEVELS, type DiskLevel } from '../keeper-contract.ts';

const MIB = 1_048_576;

/** A level is reached at this fraction of the size limit, or when the disk's free space drops to `freeBytes`. */
const THRESHOLDS: Readonly<Record<Exclude<DiskLevel, 'ok'>, { share: number; freeBytes: number }>> = {
  warning: { share: 0.8, freeBytes: 1_024 * MIB },
  readOnly: { share: 0.95, freeBytes: 512 * MIB },
  closed: { share: 1.1, freeBytes: 256 * MIB },
};
/** With less free space than this, WAL that can't be archived is dropped. By then, all writes have been stopped. */
export const DROP_LOG_FREE_BYTES = 128 * MIB;
/** Free space that a copy for a test restore or an upgrade must leave, so that it does not make the database read-only. */
export const COPY_HEADROOM_BYTES = THRESHOLDS.readOnly.freeBytes + 128 * MIB;
/** A level ends only this far beyond its threshold, so that it does not flap. */
const HYSTERESIS = { share: 0.03, freeBytes: 64 * MIB };

export function diskLevel(now: { usedBytes: number; freeBytes: number }, limitBytes: number, before: DiskLevel): DiskLevel {
  const isReached = (level: DiskLevel): boolean => {
    if (level === 'ok') return true;
    const hysteresisFactor = DISK_LEVELS.indexOf(before) >= DISK_LEVELS.indexOf(level) ? 1 : 0;
    const { share, freeBytes } = THRESHOLDS[level];
    return (
      now.usedBytes >= limitBytes * (share - hysteresisFactor * HYSTERESIS.share) ||
      now.freeBytes <= freeBytes + hysteresisFactor * HYSTERESIS.freeBytes
    );
  };
  return DISK_LEVELS.findLast(isReached)!;
}
