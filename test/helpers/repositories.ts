import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { expect } from 'vitest';
import { describeLocated } from '../../infra/cli/repository/locate.ts';
import type { PlanView } from '../../infra/cli/repository/plan-view.ts';
import { newId } from '../../services/base/ids.ts';
import { feitian, startFeitian } from '../infra/feitian.ts';
import { commitAll, git } from './git.ts';

/** No schedule starts a run during a test. */
export const DAILY = { cron: `0 ${(new Date().getUTCHours() + 12) % 24} * * *` };
export const daysAgo = (days: number) => new Date(Date.now() - days * 86_400_000).toISOString().slice(0, 10);

/** An object is written as JSON, and null removes the file. */
export type Files = Record<string, string | object | null>;

/** A Git repository with the jobs in `jobs/`. `variables` name the cluster and the key. */
export async function newRepository(parent: string, variables: Record<string, string>, files: Files) {
  const [directory, name] = [await mkdtemp(join(parent, 'repository-')), newId('r')];
  async function commit(changed: Files) {
    for (const [path, content] of Object.entries(changed).map(([path, content]) => [join(directory, path), content] as const)) {
      await mkdir(dirname(path), { recursive: true });
      await (content === null
        ? rm(path, { force: true })
        : writeFile(path, typeof content === 'string' ? content : JSON.stringify(content, undefined, 2)));
    }
    return git(commitAll(directory), 'rev-parse', 'HEAD').trim();
  }
  async function answer(...args: string[]) {
    const { code, stdout, stderr } = await feitian([...args, '--json'], variables);
    expect(stdout, stderr).not.toBe('');
    return Object.assign(JSON.parse(stdout), { code, stderr });
  }
  const plan = (...flags: string[]): Promise<PlanView & { code: number }> => answer('plan', directory, ...flags);
  await commit({ 'feitian.yaml': { name, jobs: ['jobs/*.yaml'] }, ...files });
  return {
    ...{ name, directory, commit, answer, plan },
    start: (...args: string[]) => startFeitian(args, variables),
    /** As lines, with paths within the repository. */
    problems: async (level = 'error') =>
      (await plan()).problems
        .filter((each) => each.level === level)
        .map((each) => describeLocated(each).replace(/^\S*repository-\w+\//, '')),
    async apply(...flags: string[]): Promise<PlanView & { isApplied: boolean }> {
      const applied = await answer('apply', directory, '--yes', ...flags);
      expect(applied.code, JSON.stringify(applied)).toBe(0);
      return applied;
    },
    async clone(...flags: string[]) {
      const copy = await mkdtemp(join(parent, 'clone-'));
      git(parent, 'clone', ...flags, `file://${directory}`, copy);
      return copy;
    },
  };
}
