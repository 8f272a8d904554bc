import type { LibraryRequest } from '../contract.ts';
import { planNode } from './plan-node.ts';
import { planPython } from './plan-python.ts';
import type { InstallPlan, ProjectReader } from './project.ts';

/** One plan for each language that has something to install. Errors: InstallFailed. */
export function planInstalls(project: ProjectReader, request: LibraryRequest, { hasNodeModules = false } = {}): InstallPlan[] {
  const python = request.language === 'node' ? undefined : planPython(project, request);
  const node = request.files && request.language !== 'python' && !hasNodeModules ? planNode(project, request.member) : undefined;
  return [python, node].filter((plan) => plan !== undefined);
}
