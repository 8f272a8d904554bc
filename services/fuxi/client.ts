/** Fuxi's API for other services: signing jobs, the tasks of a query, and user-defined functions. */

export { unpackCatalogue } from './connections/source-catalogue.ts';
export { valueKind } from './core/columns/function-values.ts';
export { widenType } from './core/columns/merge-columns.ts';
export { queryTasks } from './core/document/query-tasks.ts';
export { inputBytesFor, instancesFor, workBytes } from './core/plan/capacity.ts';
export { CHANGED_SHARE_MAX } from './core/plan/carried-files.ts';
export { rangesOf } from './core/plan/instance-ranges.ts';
export { findKeyColumns } from './core/plan/key-stages.ts';
export { changedKeyColumns, changedRowsSql, keyTextSql, NULL_KEY } from './core/plan/keyed-query-stages.ts';
export { balancedRanges } from './core/plan/stage-shares.ts';
export { countCores } from './count-cores.ts';
export { listJournal, readJournalIndex } from './files/journal-file.ts';
export { readsIn, recordedReads, recordReads } from './files/saved-reads.ts';
export { listTubos } from './list-tubos.ts';
export { type QueryLimit, queryLimit } from './query-limit.ts';
export { toJavaScript } from './runner/module/without-types.ts';
export { jobChallenge, SIGNATURE_VALID_MS, signedJob } from './sign-job.ts';
export { readSentBytes } from './sql/sent-bytes.ts';
export { declareFunctions } from './sql-functions/declare-functions.ts';
