import { join } from 'node:path';
import { runProgram } from '../../services/base/run-program.ts';
import type { Fetcher } from './fetch.ts';

/** A build took six minutes on two cores. */
const BUILD_MS_MAX = 20 * 60_000;

/** A way to get a missing program: builds it with `go install`. Such a build can't report its version, so the module's is returned. */
export function fetchWithGo(modulePath: string, version: string, program: string): Fetcher {
  return {
    title: `go install ${modulePath}@v${version}`,
    async fetch(directory) {
      await runProgram('go', ['version'], { timeoutMs: 20_000 });
      await runProgram('go', ['install', `${modulePath}@v${version}`], { timeoutMs: BUILD_MS_MAX, env: { GOBIN: directory } });
      return { path: join(directory, program), version };
    },
  };
}
