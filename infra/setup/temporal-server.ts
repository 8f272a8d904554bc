/** Finds the programs of a production Temporal server in their exact versions: in the cache, on PATH, in a release archive, or by a Go build. */
import { rm } from 'node:fs/promises';
import { basename, delimiter, join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { acquireLock } from '../../services/base/file-lock.ts';
import { runProgram } from '../../services/base/run-program.ts';
import { ClusterError } from '../errors.ts';
import type { Environment } from '../temporal-config.ts';
import { cacheDirectory } from './cache-directory.ts';
import { type Fetcher, fetchProgram } from './fetch.ts';
import { fetchFromRelease } from './fetch-release.ts';
import { onPath } from './on-path.ts';
import { type Program, programRuns } from './program-cache.ts';
import { TEMPORAL_VERSION, UI_VERSION } from './temporal-versions.ts';

const RELEASES_DEFAULT = 'https://github.com/temporalio';

/** The server takes about ten minutes on two cores. */
const BUILD_MS_MAX = 60 * 60_000;
/** These leave out debug information and unused cloud clients, which shortens the build. */
const BUILD_FLAGS = ['-tags', 'disable_grpc_modules', '-gcflags=all=-dwarf=false', '-ldflags=-s'];

export interface ServerPrograms {
  version: string;
  server: string;
  sqlTool: string;
}

/** Errors: NoTemporal. */
export async function ensureServerPrograms(version: string = TEMPORAL_VERSION, env: Environment = process.env): Promise<ServerPrograms> {
  const released = releaseOf('temporal', version, 'checksums.txt', env);
  const ensure = (name: string, path: string): Promise<string> =>
    ensureProgram(name, version, [...released(name), buildWithGo(`go.temporal.io/server/cmd/${path}`, version, env)], env);
  return { version, server: await ensure('temporal-server', 'server'), sqlTool: await ensure('temporal-sql-tool', 'tools/sql') };
}

/** Errors: NoTemporal. */
export function ensureUiServer(env: Environment = process.env): Promise<string> {
  const released = releaseOf('ui-server', UI_VERSION, `ui-server_${UI_VERSION}_checksums.txt`, env);
  const built = buildWithGo('github.com/temporalio/ui-server/v2/cmd/server', UI_VERSION, env);
  return ensureProgram('ui-server', UI_VERSION, [...released('ui-server'), built], env);
}

/** The names are those of the project's `.goreleaser.yml`. FEITIAN_TEMPORAL_RELEASES is the URL of a mirror, or `off`. */
function releaseOf(project: string, version: string, checksums: string, env: Environment): (program: string) => Fetcher[] {
  const base = env.FEITIAN_TEMPORAL_RELEASES || RELEASES_DEFAULT;
  const archive = `${project}_${version}_${process.platform}_${process.arch === 'x64' ? 'amd64' : process.arch}.tar.gz`;
  const fetcherOf = fetchFromRelease({ url: `${base}/${project}/releases/download/v${version}`, version, archive, checksums });
  return (program) => (base === 'off' ? [] : [fetcherOf(program)]);
}

function buildWithGo(goPackage: string, version: string, env: Environment): Fetcher {
  return {
    title: `go install ${goPackage}@v${version}`,
    async fetch(directory) {
      const [go = 'go'] = await onPath('go', { PATH: [env.PATH, '/usr/local/go/bin'].join(delimiter) });
      await runProgram(go, ['install', ...BUILD_FLAGS, `${goPackage}@v${version}`], {
        timeoutMs: BUILD_MS_MAX,
        env: { GOBIN: directory, CGO_ENABLED: '0', GOGC: '400' },
      });
      return { path: join(directory, basename(goPackage)), version };
    },
  };
}

async function ensureProgram(name: string, version: string, fetchers: readonly Fetcher[], env: Environment): Promise<string> {
  const program: Program = {
    name,
    async version(path) {
      const said = (await runProgram(path, ['--version'], { timeoutMs: 60_000 })).stdout.trim();
      if (!said.endsWith(` version ${version}`)) throw new Error(`it is not version ${version}: it says "${said.slice(0, 80)}"`);
      return version;
    },
  };
  const cache = await cacheDirectory(env);
  const cached = join(cache, name, version, name);
  for (const path of [cached, ...(await onPath(name, env))]) if (await programRuns(program, path)) return path;

  const lock = join(cache, `${name}.lock`);
  while (!(await acquireLock(lock)).acquired) await delay(500);
  try {
    if (await programRuns(program, cached)) return cached;
    const fetched = await fetchProgram(cache, program, fetchers);
    if ('path' in fetched) return fetched.path;
    const tried = fetched.tried.map(({ title, reason }) => `  - ${title}: ${reason.replaceAll('\n', '\n    ')}\n`).join('');
    throw new ClusterError(
      'NoTemporal',
      `${name} ${version} was not found and could not be fetched. Tried:\n${tried}Put exactly this version on PATH or at ${cached}, or set FEITIAN_TEMPORAL_RELEASES to a mirror of ${RELEASES_DEFAULT}.`,
    );
  } finally {
    await rm(lock, { force: true });
  }
}
