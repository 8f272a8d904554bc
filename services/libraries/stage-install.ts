/**
 * Prepares the directory of one install. The installer sees only the files of its install, so the result depends on nothing that the key omits.
 *
 *     install-python.py  install-project.py
 *     bin/        the chosen Python, if that is not the node's `python3`
 *     project/    the install's files, and then `node_modules`
 *     python/     the Python packages
 *     tools/      pnpm, Yarn or Bun
 *     install-tools/  tmp/  home/
 */
import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { chmod, copyFile, mkdir, stat, symlink, utimes, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { digestOf } from '../base/digest.ts';
import type { Installation, Language } from './contract.ts';
import { installScript } from './core/install-script.ts';
import { JOB_OPTIONS } from './core/local-paths.ts';
import type { Install } from './core/project.ts';
import { PROJECT_INSTALLER, PROJECT_TOOLS, PYTHON_INSTALLER } from './core/python-packages.ts';
import { installerSettings } from './node-settings.ts';

/** The scripts that install Python's packages, by name. */
export const INSTALLER_FILES = [PYTHON_INSTALLER, PROJECT_INSTALLER].map((name) => ({
  name,
  url: new URL(`runtime/${name}`, import.meta.url),
}));

/** The directory that an install fills. It has the same name in the archive and in a node's cache. */
export const RESULT_DIRECTORY: Record<Language, string> = { python: 'python', node: 'project' };

/** Change this when the contents of archives change, because nodes of two versions share them. */
const FORMAT = 1;

const USE_CHOSEN_PYTHON = 'export FEITIAN_NODE_PYTHON="$(command -v python3)" PATH="$(cd ../bin && pwd):$PATH"\n';

/** Names an install by all that determines it. `scope` has the platform and the quota group. */
export async function installKey(install: Install, project: string, scope: readonly string[]): Promise<string> {
  const copied = [];
  for (const path of copiedFiles(install)) copied.push([path, await digestOf(createReadStream(join(project, path)))]);
  const digest = createHash('sha256').update(
    JSON.stringify([FORMAT, scope, install.build.concat(install.compile ?? []), install.texts, copied, ...(install.layout ?? [])]),
  );
  return `${install.language}-${digest.digest('hex').slice(0, 40)}`;
}

const copiedFiles = ({ files, texts }: Install): string[] => files.filter((path) => !Object.hasOwn(texts, path));

interface StageOptions {
  project: string;
  directory: string;
  env: NodeJS.ProcessEnv;
  isSandboxed: boolean;
  /** Where an installer in an image finds the node's files. */
  nodeRoot?: string | undefined;
  /** The interpreter that the steps get as `python3`. @default the node's */
  python?: string | undefined;
}

export async function stageInstall(
  install: Install,
  { project, directory, env, isSandboxed, nodeRoot, python }: StageOptions,
): Promise<Installation> {
  const writable = ['project', 'python', PROJECT_TOOLS, 'tmp', 'home', 'tools'].map((name) => join(directory, name));
  const [workDirectory, , , tmpDirectory, home] = writable as [string, string, string, string, string];
  for (const each of writable) await mkdir(each, { mode: 0o700 });
  for (const { name, url } of INSTALLER_FILES) await copyFile(url, join(directory, name));
  // uv searches upwards for settings, and must not find those of a project above the node's directory.
  await writeFile(join(directory, 'uv.toml'), '');
  await chmod(join(directory, 'uv.toml'), 0o644); // whatever the umask is
  const { files, placeholders = [] } = install;
  for (const each of new Set([...files, ...placeholders].map(dirname))) await mkdir(join(workDirectory, each), { recursive: true });
  for (const path of placeholders) await writeFile(join(workDirectory, path), '');
  for (const path of copiedFiles(install)) {
    const [from, to] = [join(project, path), join(workDirectory, path)];
    await copyFile(from, to);
    // The build of a workspace may compare the times of its sources and outputs.
    if (install.language === 'node') await utimes(to, new Date(), (await stat(from)).mtime);
  }
  for (const [path, text] of Object.entries(install.texts)) await writeFile(join(workDirectory, path), text);
  if (python) {
    await mkdir(join(directory, 'bin'));
    await chmod(join(directory, 'bin'), 0o755);
    await symlink(python, join(directory, 'bin', 'python3'));
  }
  return {
    script: `set -eu\n${python ? USE_CHOSEN_PYTHON : ''}${installScript(install.build, JOB_OPTIONS.directory)}`,
    directory,
    workDirectory,
    tmpDirectory,
    home,
    writable,
    env: {
      ...(await installerSettings(env, isSandboxed ? home : undefined, nodeRoot)),
      TMPDIR: tmpDirectory,
      // Downloads are removed with the directory, because the result is cached as a whole.
      XDG_CACHE_HOME: tmpDirectory,
      PIP_NO_CACHE_DIR: '1',
      UV_CACHE_DIR: join(tmpDirectory, 'uv'),
      UV_LINK_MODE: 'hardlink',
      npm_config_cache: join(tmpDirectory, 'npm'),
      POETRY_VIRTUALENVS_CREATE: 'false',
      YARN_IGNORE_PATH: '1',
      NO_COLOR: '1',
    },
  };
}
