/** The archive of a Postgres, for other rooms: writing it, and restoring moments from it. */
export { Archiver } from './archiver.ts';
export { isSegment, placeOf } from './log-names.ts';
export { type Span, spanFor } from './moments.ts';
export { replayLog } from './replay-log.ts';
export { answerRequests, archiveCommand } from './requests.ts';
export { MARKER, readSeries } from './stored-series.ts';
export { readManifest, unpackBase } from './unpack-base.ts';
