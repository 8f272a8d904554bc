/**
 * Gives a container a virtual environment, which decides what its `python3` sees. The libraries stay in the node's cache. Only the few files that
 * lead to the container's working directory are written here.
 *
 *     pyvenv.cfg
 *     bin/          python3, and the scripts of editable packages
 *     editables/    their metadata and .pth files
 *     lib/…/site-packages/    the module that sets the search path
 */

import { chmodSync, mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { digestOf } from '../base/digest.ts';
import { insidePath } from '../base/inside-path.ts';
import { PROJECT_MARK } from './core/fallback-editable.ts';
import type { EditableFiles } from './core/project.ts';
import type { Platform } from './platform.ts';
import { runtimeText } from './runtime-text.ts';

const PATH_MODULE = '_feitian_libraries';

export interface Environment {
  platform: Platform;
  /** The directories of the libraries, in order of precedence. */
  packages: readonly string[];
  editables: EditableFiles;
  /** The working directory. */
  project: string;
  keepsNodePackages: boolean;
  /** Replaces `sys.prefix`, below which the packages of an image look for their data. */
  prefix?: string | undefined;
}

/** Replaces what is in `parent`. The root is named by the contents, so a process that was started in another environment is not taken for this one. */
export async function createVirtualEnvironment(parent: string, environment: Environment): Promise<string> {
  const { platform, packages, editables, project, keepsNodePackages, prefix } = environment;
  const { executable, release, sites } = platform;
  const root = join(parent, (await digestOf([Buffer.from(JSON.stringify(environment))])).slice(0, 12));
  const interpreters = ['python', 'python3', `python${release.replace(/\.\d+$/, '')}`].map((name) => `bin/${name}`);
  const files = new Map([
    ['pyvenv.cfg', `home = ${dirname(executable)}\ninclude-system-site-packages = false\n`],
    // Python may read a .pth file twice, but it imports a module once.
    [`${sites!.relative}/libraries.pth`, `import ${PATH_MODULE}\n`],
    [
      `${sites!.relative}/${PATH_MODULE}.py`,
      pathModule([...packages, join(root, 'editables'), ...(keepsNodePackages ? sites!.own : [])], prefix),
    ],
  ]);
  for (const [name, text] of Object.entries(editables)) {
    const path = insidePath(name);
    if (path === undefined || interpreters.includes(path)) continue;
    files.set(dirname(path) === 'bin' ? path : `editables/${path}`, text.split(PROJECT_MARK).join(project));
  }

  rmSync(parent, { recursive: true, force: true });
  const directories = new Set([join(root, 'bin'), ...[...files.keys()].map((path) => dirname(join(root, path)))]);
  for (const directory of directories) {
    mkdirSync(directory, { recursive: true });
    if (directory !== parent) directories.add(dirname(directory));
  }
  for (const [path, text] of files) writeFileSync(join(root, path), text);
  // The user of a sandbox must be able to read them, whatever the node's umask is.
  for (const path of [...directories, ...[...files.keys()].map((each) => join(root, each))]) chmodSync(path, 0o755);
  // The links come last, so that no write can follow one.
  for (const path of interpreters) symlinkSync(executable, join(root, path));
  return root;
}

const pathModule = (directories: readonly string[], prefix: string | undefined): string =>
  `${runtimeText('search-path.py')}\nadd_libraries(${JSON.stringify(directories)})\n${prefix ? `sys.prefix = ${JSON.stringify(prefix)}\n` : ''}`;
