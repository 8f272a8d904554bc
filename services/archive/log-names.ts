/**
 * File names of Postgres's write-ahead log (WAL). The WAL is one long byte sequence, cut into segments of equal length. A segment's name has 24 hex
 * digits: its timeline, then the upper and the lower half of its segment number. A byte offset in the WAL (LSN) is written as `16/B374D848`.
 */
const SEGMENT = /^[0-9A-F]{24}$/;
/** The default of Postgres; a database can be created with another size. */
export const SEGMENT_BYTES = 16 * 1_048_576;
/** Each value of the upper half covers 4 GiB of WAL. */
const BYTES_PER_UPPER = 0x1_0000_0000;

/** Whether a file is a WAL segment, as opposed to a metadata file such as `00000002.history`. */
export const isSegment = (file: string): boolean => SEGMENT.test(file);

export const timelineOf = (segment: string): number => Number.parseInt(segment.slice(0, 8), 16);

export function nextSegment(segment: string, segmentBytes: number): string {
  const [upper, lower] = [segment.slice(8, 16), segment.slice(16)].map((digits) => Number.parseInt(digits, 16)) as [number, number];
  const isLast = lower + 1 === BYTES_PER_UPPER / segmentBytes;
  return segment.slice(0, 8) + hex(isLast ? upper + 1 : upper) + hex(isLast ? 0 : lower + 1);
}

/** The segment that holds the byte before `lsn`: the last one needed to read the WAL up to there. */
export function segmentBefore(lsn: string, timeline: number, segmentBytes: number): string {
  const [upper, lower] = lsn.split('/').map((digits) => BigInt(`0x${digits}`)) as [bigint, bigint];
  const segment = ((upper << 32n) + lower - 1n) / BigInt(segmentBytes);
  const perUpper = BigInt(BYTES_PER_UPPER / segmentBytes);
  return hex(timeline) + hex(segment / perUpper) + hex(segment % perUpper);
}

const hex = (value: number | bigint): string => value.toString(16).toUpperCase().padStart(8, '0');

/** A segment's position in the WAL: its name without the timeline. Positions sort as strings. */
export const segmentPosition = (segment: string): string => segment.slice(8);

export const onTimeline = (timeline: number, position: string): string => hex(timeline) + position;

/** The position of the segment that holds the byte at `lsn`. */
export function segmentPositionAt(lsn: string, segmentBytes: number): string {
  const [upper, lower] = lsn.split('/').map((digits) => Number.parseInt(digits, 16)) as [number, number];
  return hex(upper) + hex(Math.floor(lower / segmentBytes));
}
