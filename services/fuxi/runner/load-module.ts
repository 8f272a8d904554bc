/** Loads a user's JavaScript or TypeScript module, once per task and container. So the task's attempts in that container share its state. */
import { pathToFileURL } from 'node:url';
import { messageOf } from '../../base/errors.ts';
import { FuxiError, type TaskInput } from '../contract.ts';
import type { MapProgram, ModuleProgram, ReduceProgram, SourceProgram } from '../sdk.d.ts';
import { importModule } from './import-module.cjs';
import { callModule } from './module-work.ts';
import { compilePlain } from './plain-module.ts';
import { findModule } from './program-files.ts';
import type { RunnerServices } from './runner-services.ts';
import { withoutTypes } from './without-types.ts';

/** The function that a program must have for each kind of input. */
const REQUIRED_FUNCTION = { files: 'map', shuffle: 'reduce', none: 'run' } as const satisfies Record<TaskInput['kind'], string>;
const INPUTS = { files: 'files to read', shuffle: 'a shuffle to read', none: 'no input' };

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
  const { directories: places, tmpDirectory, sandbox, history } = services;
  const file = await findModule(module.slice(0, hash), places, services.pangu);
  const plain = sandbox ? undefined : await compilePlain(file, places.fetched);
  history.takeModule(plain ? 'plain' : 'other');
  let exports: Record<string, unknown>;
  try {
    exports = plain ? plain({ ...process.env, ...variables, TMPDIR: tmpDirectory }) : await importAny(file, variables, services);
  } catch (error) {
    throw new FuxiError('ProgramFailed', `${module} could not be loaded: ${messageOf(error)}`, { cause: error });
  }
  const program = exports[name];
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

async function importAny(
  file: string,
  variables: Record<string, string>,
  { directories: places, tmpDirectory }: RunnerServices,
): Promise<Record<string, unknown>> {
  Object.assign(process.env, variables);
  const url = pathToFileURL(await importablePath(file, places.fetched)).href;
  const exports = await callModule(() => importModule(url));
  // Set only after the import, because the TypeScript loader caches in the host's TMPDIR, which all containers share.
  process.env.TMPDIR = tmpDirectory;
  return exports;
}

/** Returns a path that Node can import. For TypeScript, strips the types if possible, and only otherwise registers the loader, which is slow. */
async function importablePath(file: string, directory: string): Promise<string> {
  if (!/\.[mc]?tsx?$/.test(file) || process.execArgv.includes('--import')) return file;
  const stripped = await withoutTypes(file, directory);
  if (stripped) return stripped;
  const { register } = await importModule('tsx/esm/api');
  (register as () => unknown)();
  return file;
}
