/** Each patch marker costs two events and a row in the Web UI. So a new job records one marker that stands for all of these patches. */
import { patched } from '@temporalio/workflow';

/** This list is closed: runs with the marker exist, so a later change needs a newer marker, which implies the older ones. */
type BundledPatch =
  | 'all-task-masters-end'
  | 'batches-may-grow'
  | 'batches-resume'
  | 'compares-loads'
  | 'controls-reach-starting-child'
  | 'fewer-reports'
  | 'gang-restarts-as-one'
  | 'loads-have-notes'
  | 'memory-grows'
  | 'missing-program-fails-once'
  | 'old-epochs-are-refused'
  | 'reads-its-schedule'
  | 'same-failure-is-fatal'
  | 'skips-unchanged'
  | 'tasks-wait-for-repair';

/** Each workflow has its own instance of this module. */
let hasBundle = false;
let hasQuickSteps = false;

/** Call this before the workflow does anything else. */
export function recordPatches(): void {
  hasQuickSteps = patched('quick-steps');
  hasBundle = hasQuickSteps || patched('one-marker');
}

export const hasPatch = (id: BundledPatch): boolean => hasBundle || patched(id);

/** For the one change that came with the marker itself. */
export const hasPatchBundle = (): boolean => hasBundle;

/** Tasks inherit containers, the workflow plans simple steps itself, and search attributes are written together. */
export const usesQuickSteps = (): boolean => hasQuickSteps;
