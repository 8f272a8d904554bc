/** Puts the result of a task's plan for Node.js into its working directory. */
import { symlink } from 'node:fs/promises';
import { join } from 'node:path';
import type { NodePlan } from './core/project.ts';
import { openProject } from './project-reader.ts';
import { inTreeProcess } from './tree-process.ts';

/** With the record of an earlier build, TypeScript would take that build for current. */
const NOT_SOURCES = /^(?:\.git|node_modules|.*\.tsbuildinfo)$/;

/** Adds the files of the working directory to a plan that needs them. They become part of its key. */
export function withSources(plan: NodePlan, project: string): NodePlan {
  if (!plan.needsSources) return plan;
  const sources = openProject(project, { isConfined: true, ignoredNames: NOT_SOURCES }).filesBelow('.');
  return { ...plan, files: [...new Set([...plan.files, ...sources])].sort() };
}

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
