/**
 * When a standby takes over, its log branches off from that of the primary before: it begins a new *timeline*. The file `00000003.history` has a line for each
 * ancestor of timeline 3, with the address at which the next one branched off. What an ancestor wrote after that address is abandoned.
 *
 * The segment with that address exists on both timelines. The new timeline's copy has the common beginning too, so it replaces the other one.
 */
import { onTimeline, placeAt, placeOf, timelineOf } from './log-names.ts';

export interface History {
  timeline: number;
  /** Oldest first. `endsAt`: the place of the segment in which the next timeline begins. */
  ancestors: readonly { timeline: number; endsAt: string }[];
}

export const isHistory = (file: string): boolean => /^[0-9A-F]{8}\.history$/.test(file);

export function parseHistory(file: string, text: string, segmentBytes: number): History {
  const lines = [...text.matchAll(/^(\d+)\t([0-9A-F]+\/[0-9A-F]+)\t/gm)];
  const ancestors = lines.map(([, timeline, lsn]) => ({ timeline: Number(timeline), endsAt: placeAt(lsn!, segmentBytes) }));
  return { timeline: timelineOf(file), ancestors };
}

/** The segment that stands at the place of this one in the newest timeline. It is the same one unless that was abandoned. */
export function following(history: History | undefined, segment: string): string {
  if (!history || timelineOf(segment) >= history.timeline) return segment;
  const place = placeOf(segment);
  return onTimeline(history.ancestors.find(({ endsAt }) => place < endsAt)?.timeline ?? history.timeline, place);
}
