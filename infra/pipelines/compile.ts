/**
 * Compiles a pipeline's file, its imports and the library into one module. Temporal's SDK stays outside, because a worker can run only its own version
 * of it. So a deployed version keeps its behaviour, and still runs after an upgrade of Feitian.
 */
import { isBuiltin } from 'node:module';
import { basename, dirname, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { compileFunction } from 'node:vm';
import type { BuildFailure, Message, Plugin } from 'esbuild';
import { requireAsWorker } from '../temporal/worker-sdk.ts';
import { UsageError } from '../terminal/action.ts';

const LIBRARY = fileURLToPath(new URL('../../services/fuxi/pipeline/', import.meta.url));
/** The modules that Temporal's sandbox provides. */
const SANDBOX_MODULES = /^(@temporalio\/(workflow|common)|assert|url|util)$/;

export interface CompiledPipeline {
  code: string;
  /** The absolute paths of the user's own files in it. */
  sources: string[];
}

const workflowImports: Plugin = {
  name: 'workflow-imports',
  setup(build) {
    build.onResolve({ filter: /^[^./]/ }, ({ path }) => {
      if (path === 'feitian/pipeline') return { path: `${LIBRARY}index.cjs` };
      const name = path.replace(/^node:/, '');
      if (SANDBOX_MODULES.test(name)) return { path: name, external: true };
      if (!isBuiltin(path) && !/^(@temporalio\/|feitian\/client$)/.test(path)) return undefined;
      return { errors: [{ text: `a workflow can't import ${path}; move that work into a step, such as typescript('file.ts#name')` }] };
    });
  },
};

/** @param fields the fields of all jobs that the pipeline starts. Errors: UsageError, with each mistake and its line. */
export async function compilePipeline(file: string, fields: object = {}): Promise<CompiledPipeline> {
  const esbuild = await import('esbuild');
  const directory = dirname(resolve(file));
  const entry = `export * from ${JSON.stringify(`./${basename(file)}`)};
    export const interceptors = require(${JSON.stringify(`${LIBRARY}interceptors.cjs`)}).createInterceptors(${JSON.stringify(fields)});`;
  const { outputFiles, metafile } = await esbuild
    .build({
      stdin: { contents: entry, resolveDir: directory },
      absWorkingDir: directory,
      bundle: true,
      format: 'cjs',
      target: 'es2022',
      keepNames: true,
      // This drops the comments with paths, which would make the version depend on where Feitian is installed.
      minifyWhitespace: true,
      sourcemap: 'inline',
      metafile: true,
      write: false,
      logLevel: 'silent',
      plugins: [workflowImports],
    })
    .catch((error: BuildFailure) => {
      throw error.errors ? new UsageError(`${file} can't run as a workflow:\n${error.errors.map(describeBuildError).join('\n')}`) : error;
    });
  const own = Object.keys(metafile.inputs).filter((path) => !/^[<(]|node_modules\//.test(path));
  return { code: outputFiles[0]!.text, sources: own.map((path) => resolve(directory, path)).filter((path) => !path.startsWith(LIBRARY)) };
}

const describeBuildError = ({ location, text }: Message): string => `  ${location ? `${location.file}:${location.line}: ` : ''}${text}`;

/** Runs the top level of the module in this process. @returns what the user's file exports */
export function exportsOf({ code }: CompiledPipeline): Record<string, unknown> {
  const module: { exports: Record<string, unknown> } = { exports: {} };
  // These globals are hidden, as they are in a workflow.
  compileFunction(code, ['module', 'require', 'process', 'Buffer', 'fetch'])(module, requireAsWorker);
  const { interceptors: _, ...own } = module.exports;
  return own;
}
