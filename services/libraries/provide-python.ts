/** Carries out a task's plan for Python: chooses the interpreter, gets each install, and joins them in a virtual environment. */
import { lstat, readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { hasCode, tryOr } from '../base/errors.ts';
import { type Installer, LibraryError } from './contract.ts';
import type { EditableFiles, Install, PythonPlan } from './core/project.ts';
import { arrowInstall, interpreterInstall } from './core/python-installs.ts';
import { allowsMinor, fits, type WantedPython } from './core/python-version.ts';
import { installedPythons } from './installed-pythons.ts';
import type { Platform, Platforms } from './platform.ts';
import { createVirtualEnvironment } from './virtual-environment.ts';

/** `install-project.py` leaves this file in an install that has editable packages. */
const EDITABLES_FILE = 'editables.json';
const EDITABLES_BYTES_MAX = 16 * 2 ** 20;
const editablesSchema = z.record(z.string(), z.string());
const ARROW_MAJOR_MIN = 17;

interface Options {
  project: string;
  environments: string;
  installer: Installer;
  platforms: Platforms;
  /** The node's variables. */
  env: NodeJS.ProcessEnv;
  /** The directory that an install has filled, from the cache if possible. */
  resultOf(install: Install, platform: Platform): Promise<string>;
}

/** @returns the root of the virtual environment, and the directories of the libraries */
export async function providePython(plan: PythonPlan, options: Options): Promise<{ environment: string; packages: string[] }> {
  const { project, environments, resultOf } = options;
  const platform = await choosePython(plan.wanted, options);
  const dependencies = plan.dependencies && (await resultOf(plan.dependencies, platform));
  const isInImage = options.installer.image !== undefined;
  const installed = dependencies ? await readdir(dependencies) : [];
  const arrow = plan.arrowPins && arrowInstall(plan.arrowPins, isInImage ? withImagePackages(installed, platform) : installed);
  const packages = [dependencies, arrow && (await resultOf(arrow, platform))].filter((each) => each !== undefined);
  const editables = {
    ...(dependencies ? await readEditables(dependencies) : {}),
    ...(plan.project ? await projectEditable(plan.project, platform, options) : {}),
  };
  const own = isInImage ? { keepsNodePackages: true, prefix: platform.prefix } : { keepsNodePackages: plan.keepsNodePackages };
  return {
    environment: await createVirtualEnvironment(environments, { platform, packages, editables, project, ...own }),
    packages,
  };
}

/** Adds the image's NumPy, and its pyarrow if that is recent enough. Neither counts beside another NumPy, with which that pyarrow may not work. */
function withImagePackages(installed: string[], { arrowPackages = [] }: Platform): string[] {
  if (installed.includes('numpy')) return installed;
  const major = Number(arrowPackages.map((name) => /^pyarrow-(\d+)/.exec(name)?.[1]).find(Boolean));
  return [...installed, ...arrowPackages, ...(major >= ARROW_MAJOR_MIN ? ['pyarrow'] : [])];
}

/** Prefers the node's `python3`, then its other interpreters, and then a download. */
async function choosePython(wanted: WantedPython | undefined, { installer, platforms, env, resultOf }: Options): Promise<Platform> {
  const own = await platforms.ofNode('python', installer);
  if (!wanted || fits(wanted, own)) return own;
  if (installer.image)
    throw new LibraryError(
      'InstallFailed',
      `the project requires ${wanted.description}, but its image has ${own.release}; use another image, or "requirements": false if it has the libraries`,
    );
  for (const { executable, minor } of installedPythons(env)) {
    const other = (minor === undefined || allowsMinor(wanted, minor)) && (await platforms.ofPython(executable, installer));
    if (other && fits(wanted, other)) return other;
  }
  const fetched = await platforms.ofPython(join(await resultOf(interpreterInstall(wanted, own.release), own), 'bin/python3'), installer);
  if (fetched && fits(wanted, fetched)) return fetched;
  const problem = fetched ? `is ${fetched.release}` : 'does not run on this node';
  throw new LibraryError('InstallFailed', `the project requires ${wanted.description}, but the one that uv has fetched ${problem}`);
}

async function projectEditable(
  { install, fallback }: NonNullable<PythonPlan['project']>,
  platform: Platform,
  { installer, resultOf }: Options,
): Promise<EditableFiles> {
  try {
    return await readEditables(await resultOf(install, platform));
  } catch (error) {
    if (!hasCode(error, 'InstallFailed')) throw error;
    installer.print(`feitian: the task goes on with the project's files, although ${error.reason.split('\n')[0]}\n`);
    return fallback;
  }
}

/** Code of the job has written the file, so it is checked like any input. */
async function readEditables(directory: string): Promise<EditableFiles> {
  const file = join(directory, EDITABLES_FILE);
  const found = await lstat(file).catch(() => undefined);
  if (!found) return {};
  const text = found.isFile() && found.size <= EDITABLES_BYTES_MAX ? await readFile(file, 'utf8') : '';
  const files = tryOr(() => editablesSchema.parse(JSON.parse(text)), undefined);
  if (!files) throw new LibraryError('InstallFailed', `the install has left an invalid ${EDITABLES_FILE}`);
  return files;
}
