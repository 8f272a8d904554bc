/** A host runs a private copy of Feitian in DIR/versions/ID, so that installing another version changes nothing until `feitian upgrade`. */

import {
  chmodSync,
  chownSync,
  copyFileSync,
  existsSync,
  linkSync,
  lstatSync,
  mkdirSync,
  readlinkSync,
  type Stats,
  symlinkSync,
} from 'node:fs';
import { readdir, rename, rm } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { ignoreErrno } from '../../services/base/errno.ts';
import { succeedsSync } from '../../services/base/errors.ts';
import { sendSignal } from '../../services/base/process.ts';
import { syncDirectory } from '../../services/base/replace-file.ts';
import { runProgram } from '../../services/base/run-program.ts';
import type { ClusterLayout } from '../directory/layout.ts';
import { exportWorkflows } from '../temporal/workflow-bundle.ts';
import { filesBelow, type Installation, pathInCopy, readInstallation } from './upgrade/installation.ts';

type Layout = Pick<ClusterLayout, 'dir'>;

const ROOT = resolve(fileURLToPath(new URL('../..', import.meta.url)));
const STEP_MS_MAX = 600_000;

export const versionsOf = ({ dir }: Layout): string => join(dir, 'versions');
export const copyOf = (layout: Layout, id: string): string => join(versionsOf(layout), id);
export const programOf = (layout: Layout, id: string): string => join(copyOf(layout, id), 'feitian/infra/bin/feitian.mjs');
export const idOfProgram = (program: string): string => basename(resolve(program, '../../../..'));

/**
 * Copies the running Feitian, unless the host has it already. The copy has its compiled programs, so a host that gets it compiles nothing.
 * `withWorkflows` adds their bundle, which only control hosts need. @returns the entry point of the copy
 */
export async function installProgram(layout: Layout, { root = ROOT, withWorkflows = false } = {}): Promise<string> {
  const installation = readInstallation(root);
  const copy = copyOf(layout, installation.id);
  await removeInterruptedCopies(layout);
  if (!existsSync(copy)) {
    const staging = `${copy}.${process.pid}.partial`;
    try {
      await rm(staging, { recursive: true, force: true });
      copyFiles(installation, staging);
      await exportBuild(root, installation, staging);
      if (withWorkflows) await exportWorkflows(join(staging, 'feitian'));
      await publishCopy(staging, copy);
    } finally {
      await rm(staging, { recursive: true, force: true });
    }
  }
  return programOf(layout, installation.id);
}

async function removeInterruptedCopies(layout: Layout): Promise<void> {
  for (const name of await readdir(versionsOf(layout)).catch(() => [])) {
    const pid = Number(/\.(\d+)\.partial$/.exec(name)?.[1]);
    if (pid > 0 && !sendSignal(pid, 0)) await rm(copyOf(layout, name), { recursive: true, force: true });
  }
}

/** A copy that has its final name is complete, even after a power failure. */
export async function publishCopy(staging: string, copy: string): Promise<void> {
  await runProgram('sync', ['-f', staging], { timeoutMs: STEP_MS_MAX });
  await rename(staging, copy).catch(ignoreErrno('EEXIST', 'ENOTEMPTY'));
  await syncDirectory(dirname(copy));
}

/** Synchronous calls take a fifth of the CPU time, for 20,000 files. */
function copyFiles(installation: Installation, staging: string): void {
  const made = new Set<string>();
  const place = (file: string, mayLink: boolean): void => {
    const target = `${staging}/${pathInCopy(installation, file)}`;
    if (!made.has(dirname(target))) mkdirSync(dirname(target), { recursive: true });
    made.add(dirname(target));
    const stats = lstatSync(file);
    if (stats.isSymbolicLink()) symlinkSync(readlinkSync(file), target);
    else if (!(mayLink && tryLink(file, stats, target))) {
      copyFileSync(file, target);
      chownSync(target, process.getuid!(), process.getgid!());
      chmodSync(target, stats.mode & 0o100 ? 0o755 : 0o644);
    }
  };
  const umask = process.umask(0o022); // Sandboxed programs load these files.
  try {
    // An editor may change a source in place, while npm always replaces a package's files.
    for (const file of installation.sources) place(file, false);
    for (const file of installation.packages.flatMap(filesBelow)) place(file, true);
  } finally {
    process.umask(umask);
  }
}

/** A hard link shares owner and mode, so it suits only a file that everybody can read and nobody else can change. */
function tryLink(file: string, { uid, mode }: Stats, target: string): boolean {
  if (uid !== process.getuid!() || ![0o644, 0o755].includes(mode & 0o7777)) return false;
  return succeedsSync(() => linkSync(file, target)); // fails on another file system
}

/** Runs in a process of its own, because compile.mjs cannot be part of a build. If it fails, the copy compiles itself at its first start. */
async function exportBuild(root: string, { moves }: Installation, copy: string): Promise<void> {
  const script = `process.umask(0o022);
    const [compiler, root, moves] = process.argv.slice(1);
    import(compiler).then(({ exportBuild }) => exportBuild(root, new Map(JSON.parse(moves))));`;
  const absolute = JSON.stringify([...moves].map(([from, to]) => [from, join(copy, to)]));
  const args = ['-e', script, join(root, 'infra/bin/compile.mjs'), join(copy, 'feitian'), absolute];
  await runProgram(process.execPath, args, { timeoutMs: STEP_MS_MAX }).catch(() => {});
}
