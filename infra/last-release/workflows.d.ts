import type { Workflow } from '@temporalio/workflow';

/** Evaluates the compiled code. @param require gives it the packages that it imports */
export function loadWorkflows(require: (name: string) => unknown): Record<string, Workflow>;
