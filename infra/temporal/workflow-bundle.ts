import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { chmod, mkdir, readFile, rename, writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { dirname, join, relative, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { WorkflowBundleOption } from '@temporalio/worker';
import type { Configuration } from 'webpack';
import { assertInvariant } from '../../services/base/assert.ts';
import { type Logger, silentLogger } from '../../services/base/log.ts';
import { cacheDirectory } from '../setup/cache-directory.ts';
import { withWorkerSdk } from './worker-sdk.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
/** All our sources that a workflow may import; see the import rules in test/house.test.ts. */
const SOURCES = ['workflows', 'services', 'infra/last-release', 'infra/temporal/workflow-bundle.ts', 'infra/temporal/worker-sdk.ts'];

/** The workflows as one script for Temporal's sandbox. Webpack needs seconds, so the script is cached under the hash of all its sources. */
export async function workflowBundle(log: Logger): Promise<WorkflowBundleOption & { code: string }> {
  const path = await cachePath();
  const cached = await readFile(path, 'utf8').catch(() => undefined);
  if (cached !== undefined) return { code: cached };

  const startedMs = performance.now();
  // Imported lazily, because the SDK takes a second to load, and the launcher often only checks the cache.
  const { bundleWorkflowCode } = await import('@temporalio/worker');
  const bundle = await bundleWorkflowCode({
    workflowsPath: join(ROOT, 'workflows', 'index.ts'),
    workflowInterceptorModules: [join(ROOT, 'workflows', 'interceptors.ts'), join(ROOT, 'infra', 'last-release', 'dispatch.ts')],
    payloadConverterPath: join(ROOT, 'workflows', 'payload-converter.ts'),
    preloadModules: [join(ROOT, 'workflows', 'preloaded.ts')],
    logger: webpackLogger(log),
    webpackConfigHook: adaptWebpackConfig,
  });
  log.info({ ms: Math.round(performance.now() - startedMs), bytes: bundle.code.length }, 'workflows.bundled');
  try {
    await mkdir(dirname(path), { recursive: true });
    await writeFile(`${path}.${process.pid}`, bundle.code);
    await rename(`${path}.${process.pid}`, path);
  } catch (error) {
    log.warn({ path, error }, 'workflows.not_cached');
  }
  return { code: bundle.code };
}

/**
 * Adapts the SDK's webpack configuration. By default, swc compiles for es2017 and replaces private fields with helper functions, which some
 * versions of swc get wrong. The sandbox runs on the current Node, which supports private fields. The SDK also skips files below `node_modules`,
 * where our sources are if Feitian is installed as a package.
 */
function adaptWebpackConfig(config: Configuration): Configuration {
  let changed = 0;
  for (const rule of config.module?.rules ?? []) {
    if (typeof rule !== 'object' || !rule) continue;
    const { use } = rule;
    if (!use || typeof use !== 'object' || Array.isArray(use) || !String(use.loader).includes('swc-loader')) continue;
    rule.exclude = (path) => relative(ROOT, path).split(sep).includes('node_modules');
    (use.options as { jsc: { target: string } }).jsc.target = 'es2022';
    changed++;
  }
  assertInvariant(changed > 0, 'the SDK compiles workflows with swc-loader');
  return withWorkerSdk(config);
}

/** Stores the bundle in an identical copy of Feitian at `root`, which then needs no webpack on any host. */
export async function exportWorkflows(root: string): Promise<void> {
  const path = prebuiltPath(root, sourcesHash());
  await mkdir(dirname(path), { recursive: true });
  await writeFile(path, (await workflowBundle(silentLogger)).code);
  await Promise.all([chmod(dirname(path), 0o755), chmod(path, 0o644)]);
}

export async function areWorkflowsCompiled(): Promise<boolean> {
  return existsSync(await cachePath());
}

/** Replaces the constant of workflows/page-links.ts. Webpack could do that, but then each address would need a bundle of its own. */
export const withPagesUrl = ({ code }: { code: string }, url: string | undefined): { code: string } => ({
  code: url === undefined ? code : code.replaceAll('__PAGES_URL__', () => JSON.stringify(url)),
});

async function cachePath(): Promise<string> {
  const hash = sourcesHash();
  return existsSync(prebuiltPath(ROOT, hash)) ? prebuiltPath(ROOT, hash) : join(await cacheDirectory(), 'workflows', `${hash}.js`);
}

const prebuiltPath = (root: string, hash: string): string => join(root, '.prebuilt', `workflows-${hash}.js`);

/** Reads a thousand small files synchronously, which takes a fifth of the CPU time of asynchronous reads. Each start of a cluster does it twice. */
function sourcesHash(): string {
  const hash = createHash('sha256');
  for (const source of SOURCES) {
    const names = source.includes('.') ? [''] : readdirSync(join(ROOT, source), { recursive: true, encoding: 'utf8' }).sort();
    for (const name of names.filter((name) => source.includes('.') || /\.[jt]s$/.test(name))) {
      hash.update(`${source}/${name}\0`).update(readFileSync(join(ROOT, source, name)));
    }
  }
  for (const version of packageVersions()) hash.update(`${version}\n`);
  return hash.digest('hex').slice(0, 32);
}

/** The installed versions of our dependencies. */
function packageVersions(): string[] {
  const { dependencies } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as { dependencies: Record<string, string> };
  const { resolve } = createRequire(import.meta.url);
  return Object.keys(dependencies).map((name) => {
    const file = (resolve.paths(name) ?? []).map((directory) => join(directory, name, 'package.json')).find(existsSync);
    return `${name} ${file && JSON.parse(readFileSync(file, 'utf8')).version}`;
  });
}

function webpackLogger(log: Logger) {
  const say = (level: 'debug' | 'warn' | 'error') => (message: string) => log[level](message);
  return { log: say('debug'), trace: say('debug'), debug: say('debug'), info: say('debug'), warn: say('warn'), error: say('error') };
}
