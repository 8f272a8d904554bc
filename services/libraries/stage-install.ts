/**
 * Prepares the directory of one install. The installer sees only the files of its plan, so the result depends on nothing that the key omits.
 *
 *     install-python.py
 *     project/    the plan's files, and then `node_modules`
 *     python/     the Python packages
 *     tools/  tmp/  home/
 */
import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { copyFile, mkdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { digestOf } from '../base/digest.ts';
import type { Installation, Language } from './contract.ts';
import { installScript } from './core/install-script.ts';
import { JOB_OPTIONS } from './core/local-paths.ts';
import type { InstallPlan } from './core/project.ts';
import { PYTHON_INSTALLER } from './core/python-packages.ts';
import { installerSettings } from './node-settings.ts';

export const PYTHON_INSTALLER_FILE = new URL(`runtime/${PYTHON_INSTALLER}`, import.meta.url);

/** The directory that an install fills. It has the same name in the archive and in a node's cache. */
export const RESULT_DIRECTORY: Record<Language, string> = { python: 'python', node: 'project' };

/** Change this when the contents of archives change, because nodes of two versions share them. */
const FORMAT = 1;

/** Names an install by all that determines it. `scope` has the platform and the quota group. */
export async function installKey(plan: InstallPlan, project: string, scope: readonly string[]): Promise<string> {
  const copied = [];
  for (const path of copiedFiles(plan)) copied.push([path, await digestOf(createReadStream(join(project, path)))]);
  const digest = createHash('sha256').update(JSON.stringify([FORMAT, scope, plan.build, plan.texts, copied]));
  return `${plan.language}-${digest.digest('hex').slice(0, 40)}`;
}

const copiedFiles = ({ files, texts }: InstallPlan): string[] => files.filter((path) => !Object.hasOwn(texts, path));

export async function stageInstall(
  plan: InstallPlan,
  { project, directory, env, isSandboxed }: { project: string; directory: string; env: NodeJS.ProcessEnv; isSandboxed: boolean },
): Promise<Installation> {
  const writable = ['project', 'python', 'tools', 'tmp', 'home'].map((name) => join(directory, name));
  const [workDirectory, , , tmpDirectory, home] = writable as [string, string, string, string, string];
  for (const each of writable) await mkdir(each, { mode: 0o700 });
  await copyFile(PYTHON_INSTALLER_FILE, join(directory, PYTHON_INSTALLER));
  for (const path of plan.files) await mkdir(dirname(join(workDirectory, path)), { recursive: true });
  for (const path of copiedFiles(plan)) await copyFile(join(project, path), join(workDirectory, path));
  for (const [path, text] of Object.entries(plan.texts)) await writeFile(join(workDirectory, path), text);
  return {
    script: `set -eu\n${installScript(plan.build, JOB_OPTIONS.directory)}`,
    directory,
    workDirectory,
    tmpDirectory,
    writable,
    env: {
      ...(await installerSettings(env, isSandboxed ? home : undefined)),
      TMPDIR: tmpDirectory,
      // Downloads are removed with the directory, because the result is cached as a whole.
      XDG_CACHE_HOME: tmpDirectory,
      PIP_NO_CACHE_DIR: '1',
      UV_CACHE_DIR: join(tmpDirectory, 'uv'),
      npm_config_cache: join(tmpDirectory, 'npm'),
      POETRY_VIRTUALENVS_CREATE: 'false',
      YARN_IGNORE_PATH: '1',
      NO_COLOR: '1',
    },
  };
}
