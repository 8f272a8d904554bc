/**
 * The three sizes of a query, by the bytes that it reads. A small one runs in the service. A middle one runs as one task beside its files, which saves the exchange of
 * rows. A large one is cut into stages that many instances run.
 */
export type QuerySize = 'small' | 'middle' | 'large';

/** Beyond so many times the limit of the service, the processors of several nodes save more time than stages cost. */
const MIDDLE_FACTOR = 2;

/** @param smallBytesMax the limit of the service */
export const sizeOf = (bytes: number, smallBytesMax: number): QuerySize =>
  bytes <= smallBytesMax ? 'small' : bytes <= MIDDLE_FACTOR * smallBytesMax ? 'middle' : 'large';

/** How much of its tables each instance should read. */
export const PART_BYTES = 256 << 20;
/** A large query uses some instances, even if it is only large because it needs much memory. */
export const LARGE_PARTITIONS_MIN = 4;
const PARTITIONS_MAX = 64;

/** How many instances share the work of a stage. */
export const partitionsFor = (bytes: number, min = 1, partBytes = PART_BYTES): number =>
  Math.min(PARTITIONS_MAX, Math.max(min, Math.ceil(bytes / partBytes)));
