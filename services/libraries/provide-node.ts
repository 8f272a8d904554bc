/** Puts the result of a task's plan for Node.js into its working directory. */
import { symlink } from 'node:fs/promises';
import { join } from 'node:path';
import type { NodePlan } from './core/project.ts';
import { inTreeProcess } from './tree-process.ts';

/** @returns the top `node_modules`, the directories of the scripts, and further variables */
export async function provideNode(
  { workspace, texts }: NodePlan,
  installed: string,
  { project, signal }: { project: string; signal: AbortSignal },
): Promise<{ nodeModules: string; scripts: string[]; env: Record<string, string> }> {
  const nodeModules = join(workspace ? project : installed, 'node_modules');
  const scripts = [join(nodeModules, '.bin')];
  if (!workspace) {
    await symlink(nodeModules, join(project, 'node_modules'));
    return { nodeModules, scripts, env: {} };
  }
  await inTreeProcess('linkWorkspace', { installed, project, rewritten: Object.keys(texts), ...workspace }, signal);
  if (workspace.current) scripts.unshift(join(project, workspace.current, 'node_modules/.bin'));
  // A library in the cache may require a member by a name that it is given, such as that of a plugin.
  return { nodeModules, scripts, env: { NODE_PATH: nodeModules } };
}
