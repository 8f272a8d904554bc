/**
 * Size classes of a query, by bytes read. A small query runs in the ODPS process. A middle one runs as a job with a single task near its files,
 * unless stages gain enough cores. A large one is split into stages with many instances.
 */
export type QuerySize = 'small' | 'middle' | 'large';

/** A query is large above this multiple of `smallBytesMax`. From there on, it needs the memory of several instances. */
const MIDDLE_FACTOR = 2;

/** @param smallBytesMax the most that a query may read in the ODPS process */
export const sizeOf = (bytes: number, smallBytesMax: number): QuerySize =>
  bytes <= smallBytesMax ? 'small' : bytes <= MIDDLE_FACTOR * smallBytesMax ? 'middle' : 'large';

/** Target input size per instance. */
export const PART_BYTES = 256 << 20;
/** A large query gets at least this many instances, even if it is large only because it needs much memory. */
export const LARGE_PARTITIONS_MIN = 4;
/** Each instance of a stage has a file open for each partition. */
export const PARTITIONS_MAX = 2_048;

/** How many instances share the work of a stage. */
export const partitionsFor = (bytes: number, min = 1, partBytes = PART_BYTES): number =>
  Math.min(PARTITIONS_MAX, Math.max(min, Math.ceil(bytes / partBytes)));
