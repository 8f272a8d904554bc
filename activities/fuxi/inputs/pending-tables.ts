export { selfAppendProblems } from '../admit/check-appends.ts';
export { loadsInto, pendingLoadsOf } from './loads-into.ts';
