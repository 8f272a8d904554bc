/** Runs the steps of an install in its stage: those that a task waits for, and the compilation that follows in the background. */
import { chmod } from 'node:fs/promises';
import { delimiter, dirname } from 'node:path';
import { type Installation, type Installer, type Language, LibraryError } from './contract.ts';
import { failureMessage } from './core/failure-message.ts';
import type { Install } from './core/project.ts';
import type { Platform } from './platform.ts';
import { stageInstall } from './stage-install.ts';

const OUTPUT_TAIL_BYTES = 64 * 1024;

export interface InstallRun {
  install: Install;
  platform: Platform;
  project: string;
  installer: Installer;
  signal: AbortSignal;
}

/** @param env the node's variables. Errors: InstallFailed. */
export async function runInstall(run: InstallRun, stage: string, env: NodeJS.ProcessEnv): Promise<void> {
  const { install, installer, signal } = run;
  const installation = await prepare(run, stage, env);
  for (const note of install.notes) installer.print(`feitian: ${note}\n`);
  let tail = Buffer.alloc(0);
  const failure = await installer.run(installation, (bytes) => {
    tail = Buffer.concat([tail, bytes]).subarray(-OUTPUT_TAIL_BYTES);
    installer.print(bytes);
  });
  signal.throwIfAborted();
  if (failure !== undefined) throw new LibraryError('InstallFailed', failureMessage(tail.toString(), failure, install.failure));
}

/** Prepares the step that fills the stage with the bytecode of `sources`. It gets none of the node's settings. */
export async function prepareCompilation(run: InstallRun, stage: string, sources: string): Promise<Installation> {
  const install: Install = { language: 'python', files: [], texts: {}, notes: [], build: [run.install.compile!] };
  const installation = await prepare({ ...run, install }, stage, {});
  return { ...installation, env: { ...installation.env, FEITIAN_SOURCES: sources } };
}

async function prepare(
  { install, platform, project, installer }: InstallRun,
  directory: string,
  env: NodeJS.ProcessEnv,
): Promise<Installation> {
  const installation = await stageInstall(install, {
    project,
    directory,
    env,
    isSandboxed: installer.uid !== undefined,
    nodeRoot: installer.image?.nodeRoot,
    python: platform.isDefault ? undefined : platform.executable,
  });
  await chmod(directory, 0o711);
  return { ...installation, env: { ...environmentOf(install.language, installer), ...installation.env } };
}

/** Modules run in the Node.js of this process, so native libraries are built for that one. */
export function environmentOf(language: Language, { env, image }: Installer): Record<string, string> {
  return language === 'node' && !image ? { ...env, PATH: [dirname(process.execPath), env.PATH].filter(Boolean).join(delimiter) } : env;
}
