/** Fuxi's API for other services: signing jobs, the tasks of a query, and user-defined functions. */

export { valueKind } from './core/function-values.ts';
export { queryTasks } from './core/query-tasks.ts';
export { declareFunctions } from './functions/declare-functions.ts';
export { type QueryLimit, queryLimit } from './query-limit.ts';
export { toJavaScript } from './runner/without-types.ts';
export { jobChallenge, SIGNATURE_VALID_MS, signedJob } from './sign-job.ts';
