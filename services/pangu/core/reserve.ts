/**
 * Quota reservations. Writers of logs and random-access files extend them without asking a master each time. So in a directory with a quota, a master
 * reserves a size up to which the file may grow before the next request, and this size counts against the quota. A large step means few requests, but
 * no other file can use the reserved space. So a step may double the file, but takes at most a quarter of the remaining quota: a directory can be
 * filled to the last byte, in steps that become smaller.
 */
const FIRST_STEP_BYTES = 64 * 1024;
/** Smaller steps are not worth a request. */
const STEP_BYTES_MIN = 4 * 1024;

export interface Growth {
  /** The size that currently counts against the quota. */
  counted: number;
  /** The size that the file needs. */
  wanted: number;
  /** Remaining quota; negative if the quota was set below the current usage. */
  leftBytes: number;
  /** The end of the current chunk; reserving more would be useless. */
  lengthMax: number;
}

/** @returns the new size up to which the file may grow, which counts against the quota; undefined if the needed size does not fit */
export function nextReservedSize({ counted, wanted, leftBytes, lengthMax }: Growth): number | undefined {
  if (wanted > counted + Math.max(leftBytes, 0)) return undefined;
  const fairStep = Math.min(Math.max(counted, FIRST_STEP_BYTES), Math.floor(leftBytes / 4));
  const step = Math.min(Math.max(fairStep, STEP_BYTES_MIN), leftBytes);
  return Math.max(wanted, counted, Math.min(counted + step, lengthMax));
}
