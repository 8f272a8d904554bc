import { readdir, stat } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { messageOf } from '../../services/base/errors.ts';
import { runProgram } from '../../services/base/run-program.ts';
import type { Fetcher } from './fetch.ts';

/** Give up if no byte has arrived after this time, so that a missing network does not delay the cluster's start. */
const FIRST_BYTES_MS_MAX = 6_000;
/** Once the download has started, allow for a slow connection: 45 MB in five minutes is 150 KB/s. */
const DOWNLOAD_MS_MAX = 5 * 60_000;

const DOWNLOADER = fileURLToPath(new URL('./sdk-download.mjs', import.meta.url));

/**
 * Downloads Temporal's CLI through the Temporal SDK. The SDK has no download function, but a test environment with `cached-download` downloads the
 * server that it starts. That environment runs in a child process, which is killed if no bytes arrive.
 */
export function fetchWithSdk(): Fetcher {
  return {
    title: "the Temporal SDK's download (@temporalio/testing)",
    async fetch(directory) {
      await download(directory);
      for (const name of await readdir(directory)) return { path: join(directory, name), version: `sdk-${sdkVersion()}` };
      throw new Error('the download left no file');
    },
  };
}

function sdkVersion(): string {
  return createRequire(import.meta.url)('@temporalio/testing/package.json').version;
}

async function download(directory: string): Promise<void> {
  const giveUp = new AbortController();
  const firstBytes = setTimeout(async () => {
    if (!(await hasBytes(directory))) giveUp.abort();
  }, FIRST_BYTES_MS_MAX);
  try {
    await runProgram(process.execPath, [DOWNLOADER, directory], { timeoutMs: DOWNLOAD_MS_MAX, signal: giveUp.signal });
  } catch (error) {
    if (giveUp.signal.aborted) throw new Error(`no answer within ${FIRST_BYTES_MS_MAX / 1000} s`);
    throw new Error(shorten(messageOf(error)));
  } finally {
    clearTimeout(firstBytes);
  }
}

/** The SDK puts the whole chain of causes into one line, partly repeated. The last one is the actual reason. */
function shorten(message: string): string {
  return message.split('): ').at(-1) ?? message;
}

async function hasBytes(directory: string): Promise<boolean> {
  for (const name of await readdir(directory)) {
    if ((await stat(join(directory, name)).catch(() => ({ size: 0 }))).size > 0) return true;
  }
  return false;
}
