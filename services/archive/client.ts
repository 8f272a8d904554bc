/** Public interface of the Postgres archive: continuous archiving and point-in-time restore. */
export { Archiver } from './archiver.ts';
export {
  type Collation,
  collationsInUse,
  hasChanged,
  hasOtherVersions,
  invalidateCollations,
  rebuildForUnicode,
  reindexChangedCollations,
} from './collations.ts';
export { disableTimeouts } from './connect.ts';
export { countRows } from './count-rows.ts';
export { isSegment, segmentPosition } from './log-names.ts';
export { replayLog } from './replay-log.ts';
export { answerRequests, archiveCommand, REQUESTS_DIRECTORY } from './requests.ts';
export { mergeSpans, type Span, spanFor, spansOf } from './spans.ts';
export { MARKER, readSeries } from './stored-series.ts';
export { readManifest, unpackBase } from './unpack-base.ts';
