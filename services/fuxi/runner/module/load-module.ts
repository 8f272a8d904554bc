/** Loads a user's JavaScript or TypeScript module, once per task and container. So the task's attempts in that container share its state. */
import { dirname, relative } from 'node:path';
import { pathToFileURL } from 'node:url';
import { messageOf } from '../../../base/errors.ts';
import { insidePath } from '../../../base/inside-path.ts';
import { FuxiError, type TaskInput } from '../../contract.ts';
import type { MapProgram, ModuleProgram, ReduceProgram, SourceProgram } from '../../sdk.d.ts';
import { tmpVariables } from '../isolation/environment.ts';
import { findModule } from '../program-files.ts';
import type { RunnerServices } from '../runner-services.ts';
import { importModule } from './import-module.cjs';
import { callModule } from './module-work.ts';
import { compilePlain } from './plain-module.ts';
import { withoutTypes } from './without-types.ts';

/** The function that a program must have for each kind of input. */
const REQUIRED_FUNCTION = { files: 'map', shuffle: 'reduce', none: 'run' } as const satisfies Record<TaskInput['kind'], string>;
const INPUTS = { files: 'files to read', shuffle: 'a shuffle to read', none: 'no input' };

/** The exports of functions/javascript/loader.mjs, which the processes of functions use too. */
interface Loader {
  isTypeScript(file: string): boolean;
  findTsconfig(directory: string, file: string): string | undefined;
  hasTypeScript(directory: string): boolean;
  registerLoader(tsx: { commonJs: unknown; importHook(): Promise<unknown> }, directory: string, file: string): Promise<void>;
}

/** A module's file, and the directory of its project. */
interface Source {
  file: string;
  directory: string;
  loader: Loader;
  hasTsconfig: boolean;
}

/** Call this before the runner drops its privileges, because the sandbox user may be unable to read Feitian's directory. */
export const importLoader = async (): Promise<Loader> =>
  (await importModule(new URL('../../functions/javascript/loader.mjs', import.meta.url).href)) as unknown as Loader;

export type LoadedProgram = Partial<MapProgram & ReduceProgram & SourceProgram>;

/**
 * Loads the program that `module` names as `<file>#<export>`, with the job's environment `variables`. Without a sandbox, a *plain* module, one
 * without imports or I/O, is compiled directly; any other is imported. The runner's `history` records which kind it has loaded. Errors:
 * ProgramNotFound, ProgramFailed, NeedsNewRunner.
 */
export async function loadModule(
  module: string,
  input: TaskInput['kind'],
  variables: Record<string, string>,
  services: RunnerServices,
): Promise<LoadedProgram> {
  const hash = module.lastIndexOf('#');
  if (hash <= 0) throw new FuxiError('ProgramNotFound', `${module} must name an export, as in wordcount.ts#map`);
  const name = module.slice(hash + 1);
  const { directories: places, sandbox, history } = services;
  const source = await locate(module.slice(0, hash), services);
  const { file, loader, hasTsconfig } = source;
  const plain = sandbox || (hasTsconfig && loader.isTypeScript(file)) ? undefined : await compilePlain(file, places.fetched);
  history.takeModule(plain ? 'plain' : 'other');
  let exports: Record<string, unknown>;
  try {
    exports = plain ? plain({ ...process.env, ...variables, ...tmpVariables(services) }) : await importAny(source, variables, services);
  } catch (error) {
    throw new FuxiError('ProgramFailed', `${module} could not be loaded: ${messageOf(error)}`, { cause: error });
  }
  // The exports of a CommonJS file are the default export.
  const program = exports[name] ?? (exports.default as Record<string, unknown> | undefined)?.[name];
  if (typeof program !== 'object' || program === null)
    throw new FuxiError(
      'ProgramNotFound',
      `${file} exports no program "${name}"; it exports ${Object.keys(exports).sort().join(', ') || 'nothing'}`,
    );
  const requiredFunction = REQUIRED_FUNCTION[input];
  if (typeof (program as Record<string, unknown>)[requiredFunction] !== 'function')
    throw new FuxiError('ProgramNotFound', `${module} has no function "${requiredFunction}", which a task with ${INPUTS[input]} needs`);
  // A plain module can't start asynchronous work, so it is spared the cost of tracking.
  return plain ? (program as Partial<ModuleProgram>) : tracked(program as LoadedProgram);
}

async function locate(path: string, { directories, pangu }: RunnerServices): Promise<Source> {
  const [file, loader] = await Promise.all([findModule(path, directories, pangu), importLoader()]);
  const directory = path.includes('://') ? dirname(file) : file.slice(0, -insidePath(path)!.length - 1);
  return { file, directory, loader, hasTsconfig: loader.findTsconfig(directory, relative(directory, file)) !== undefined };
}

/** Wraps a program to track the asynchronous work that it starts. Its functions are looked up at each call, because `setup` may replace them. */
function tracked(program: LoadedProgram): LoadedProgram {
  return {
    ...(program.combine ? { combine: program.combine } : {}),
    setup: (context) => callModule(() => program.setup?.(context)),
    map: (record, emit, context) => callModule(() => program.map!(record, emit, context)),
    reduce: (key, values, emit, context) => callModule(() => program.reduce!(key, values, emit, context)),
    run: (emit, context) => callModule(() => program.run!(emit, context)),
    finish: (emit, context) => callModule(() => program.finish?.(emit, context)),
  };
}

async function importAny(source: Source, variables: Record<string, string>, services: RunnerServices): Promise<Record<string, unknown>> {
  Object.assign(process.env, variables);
  const url = pathToFileURL(await importablePath(source, services)).href;
  const exports = await callModule(() => importModule(url));
  // Set only after the import, because the TypeScript loader caches in the host's TMPDIR, which all containers share.
  Object.assign(process.env, tmpVariables(services));
  return exports;
}

/** Returns a path that Node can import. For TypeScript, strips the types if possible, and only otherwise registers the loader, which is slow. */
async function importablePath(
  { file, directory, loader, hasTsconfig }: Source,
  { directories, workDirectory }: RunnerServices,
): Promise<string> {
  const isTypeScript = loader.isTypeScript(file);
  if (!hasTsconfig) {
    if (process.execArgv.includes('--import')) return file;
    if (!isTypeScript && !(directory === workDirectory && loader.hasTypeScript(directory))) return file;
    const stripped = /\.[mc]?tsx?$/.test(file) && (await withoutTypes(file, directories.fetched));
    if (stripped) return stripped;
  }
  const commonJs = await importModule('tsx/cjs/api').catch((error) => {
    // A sandbox user may be unable to read the loader, which most JavaScript does not need.
    if (isTypeScript) throw error;
  });
  if (commonJs) await loader.registerLoader({ commonJs, importHook: () => importModule('tsx/esm') }, directory, relative(directory, file));
  return file;
}
