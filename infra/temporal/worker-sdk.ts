/**
 * A worker can only run workflows that were bundled with its own version of Temporal's SDK. A project that installs Feitian may have another version
 * for its own workers, and `feitian/pipeline` must use that one there. So `@temporalio/workflow` is a peer dependency, and Feitian's workers take
 * the copy that came with their `@temporalio/worker`.
 */
import { createRequire } from 'node:module';
import { dirname } from 'node:path';
import type { Compiler, Configuration } from 'webpack';

const workerPackage = (): string => createRequire(import.meta.url).resolve('@temporalio/worker/package.json');

/** Loads a module as the worker's package would. */
export const requireAsWorker = (name: string): unknown => createRequire(workerPackage())(name);

/** A `webpackConfigHook` that resolves all of Temporal's packages from the worker's package. */
export function withWorkerSdk(config: Configuration): Configuration {
  const context = dirname(workerPackage());
  const plugin = (compiler: Compiler): void =>
    new compiler.webpack.NormalModuleReplacementPlugin(/^@temporalio\//, (request) => {
      request.context = context;
    }).apply(compiler);
  return { ...config, plugins: [...(config.plugins ?? []), plugin] };
}
