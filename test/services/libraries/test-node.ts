/** The libraries of one node, driven as a container drives them. */
import { execFile } from 'node:child_process';
import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { silentLogger } from '../../../services/base/log.ts';
import type { BatchRequest } from '../../../services/fuxi/batch-contract.ts';
import type { RunnerSandbox } from '../../../services/fuxi/runner/messages.ts';
import { ContainerInstaller } from '../../../services/fuxi/tubo/container-installer.ts';
import { provideLibraries } from '../../../services/fuxi/tubo/provide-libraries.ts';
import { chownTree } from '../../../services/fuxi/tubo/sandbox.ts';
import { Libraries, type LibrariesOptions } from '../../../services/libraries/client.ts';
import type { LibraryRequest } from '../../../services/libraries/contract.ts';
import { type Files, writeFiles } from './tiny-packages.ts';

export interface TestTask extends LibraryRequest {
  /** The files of the working directory. They imply `files`. */
  given?: Files;
  quotaGroup?: string;
  signal?: AbortSignal;
  /** Return when a program could start, and not when the work in the background has ended. */
  isEager?: true;
}

export interface Prepared {
  /** The working directory. */
  cwd: string;
  log: string;
  stored: Promise<unknown> | undefined;
  env: Record<string, string>;
  /** Runs a shell command as a program of the task, and returns its output. */
  sh(command: string): Promise<string>;
  release(): void;
}

export interface TestNode {
  libraries: Libraries;
  cacheDirectory: string;
  prepare(task: TestTask): Promise<Prepared>;
}

export function createTestNode(
  parent: string,
  services: Pick<LibrariesOptions, 'pangu' | 'nuwa' | 'env'>,
  sandbox?: RunnerSandbox,
): TestNode {
  const root = mkdtempSync(join(parent, 'node-'));
  chmodSync(root, 0o755);
  const cacheDirectory = join(root, 'libraries');
  const libraries = new Libraries({ ...services, directory: cacheDirectory, log: silentLogger });
  async function prepare({ given, quotaGroup, isEager, signal = new AbortController().signal, ...asked }: TestTask): Promise<Prepared> {
    const directory = mkdtempSync(join(root, 'container-'));
    const [cwd, logFile] = [join(directory, 'work'), join(directory, 'log')];
    mkdirSync(cwd);
    writeFiles(cwd, given ?? {});
    for (const path of Object.keys(given ?? {})) utimesSync(join(cwd, path), 0, new Date()); // a read then moves the access time
    const installer = new ContainerInstaller({
      env: services.env as Record<string, string>,
      sandbox,
      memoryMiB: 256,
      logFile,
      signal,
    });
    const request = {
      job: { quotaGroup },
      program: { kind: 'command' },
      libraries: { ...asked, ...(given ? { files: true } : {}) },
    } as unknown as BatchRequest;
    const provided = await provideLibraries(request, { directory, member: asked.member, libraries, installer, signal }).finally(() =>
      installer.close(),
    );
    if (!isEager) await libraries.idle();
    if (sandbox) await chownTree(sandbox.uid, directory);
    const user = { uid: sandbox?.uid, gid: sandbox?.uid };
    const env = provided?.env ?? {};
    return {
      cwd,
      stored: provided?.stored,
      log: existsSync(logFile) ? readFileSync(logFile, 'utf8') : '',
      env,
      sh: async (command) =>
        (await promisify(execFile)('sh', ['-c', command], { ...user, cwd, env: { ...installer.env, ...env } })).stdout.trim(),
      release: () => provided?.release(),
    };
  }
  return { libraries, cacheDirectory, prepare };
}
