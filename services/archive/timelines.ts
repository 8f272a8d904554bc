/**
 * When a standby is promoted, its WAL branches off from the old primary's and starts a new *timeline*. The file `00000003.history` has a line for
 * each ancestor of timeline 3, with the LSN at which the next timeline branched off. What an ancestor wrote after that LSN is abandoned. The segment
 * with that LSN exists on both timelines; the new timeline's copy includes the common prefix, so it replaces the ancestor's copy.
 */
import { onTimeline, segmentPosition, segmentPositionAt, timelineOf } from './log-names.ts';

export interface History {
  timeline: number;
  /** Oldest first. `endsAt`: the position (a segment's name without its timeline) of the segment in which the next timeline begins. */
  ancestors: readonly { timeline: number; endsAt: string }[];
}

export const isHistory = (file: string): boolean => /^[0-9A-F]{8}\.history$/.test(file);

export function parseHistory(file: string, text: string, segmentBytes: number): History {
  const lines = [...text.matchAll(/^(\d+)\t([0-9A-F]+\/[0-9A-F]+)\t/gm)];
  const ancestors = lines.map(([, timeline, lsn]) => ({ timeline: Number(timeline), endsAt: segmentPositionAt(lsn!, segmentBytes) }));
  return { timeline: timelineOf(file), ancestors };
}

/** The segment at the same position on the path to the newest timeline. Returns `segment` itself unless it was abandoned. */
export function onNewestTimeline(history: History | undefined, segment: string): string {
  if (!history || timelineOf(segment) >= history.timeline) return segment;
  const position = segmentPosition(segment);
  return onTimeline(history.ancestors.find(({ endsAt }) => position < endsAt)?.timeline ?? history.timeline, position);
}
