/** Builds a Debian image for ECS: one disk that boots as a virtual machine, and whose partition runs as a container. The disk is never mounted. */
import { open, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { shellWords } from '../../services/base/shell-words.ts';
import { say } from '../terminal/action.ts';
import { bootSectors, PARTITION_OFFSET } from './boot-sectors.ts';
import { BOOT_PACKAGES, DPKG_OPTIONS, GRUB_FILES, GRUB_SCRIPT, INITRD_SCRIPT, SYSTEM_PACKAGES, SYSTEM_SCRIPT } from './debian-recipe.ts';
import { requirePrograms, runImageTool } from './programs.ts';
import { programsForTarToExt4, tarToExt4 } from './tar-to-ext4.ts';
import type { Workspace } from './workspace.ts';

export interface DebianOptions {
  suite: string;
  /** Additional packages to install. */
  include?: string[];
  /** @default Debian's own servers, with updates and security updates */
  mirror?: string;
}

const inChroot = (script: string): string => `chroot "$1" sh -ec ${shellWords([script])}`;

/** @returns a raw disk in the workspace */
export async function buildDebian({ suite, include = [], mirror }: DebianOptions, workspace: Workspace): Promise<string> {
  requirePrograms('build an image', ['mmdebstrap', ...programsForTarToExt4()]);
  const fileOf = (name: string): string => join(workspace.directory, name);
  const [tar, disk, boot, core] = [fileOf('root.tar'), fileOf('disk.raw'), fileOf('boot.img'), fileOf('core.img')];
  // Only x64 has a BIOS to boot from. On other architectures the image works only for containers.
  const isBootable = process.arch === 'x64';
  const forBoot = [
    `--include=${BOOT_PACKAGES.join(',')}`,
    `--essential-hook=${inChroot(INITRD_SCRIPT)}`,
    `--customize-hook=${inChroot(GRUB_SCRIPT)}`,
    `--customize-hook=${shellWords(['download', GRUB_FILES.boot, boot])}`,
    `--customize-hook=${shellWords(['download', GRUB_FILES.core, core])}`,
  ];
  const options = [
    '--variant=minbase',
    `--include=${[...SYSTEM_PACKAGES, ...include].join(',')}`,
    ...DPKG_OPTIONS.map((option) => `--dpkgopt=${option}`),
    ...(isBootable ? forBoot : []),
    `--customize-hook=${inChroot(SYSTEM_SCRIPT)}`,
  ];
  say(`installing Debian ${suite}; this takes a few minutes`);
  await mmdebstrap([...options, '--', suite, tar, ...(mirror ? [mirror] : [])], workspace.signal);
  await tarToExt4(tar, disk, isBootable ? PARTITION_OFFSET : 0, workspace);
  if (isBootable) {
    await using file = await open(disk, 'r+');
    await file.writeFile(bootSectors(await readFile(boot), await readFile(core), (await file.stat()).size));
  }
  return disk;
}

/** Runs mmdebstrap. It mounts /dev and /proc in its own temporary directory, which must stay outside the workspace: that is removed recursively. */
async function mmdebstrap(args: string[], signal: AbortSignal): Promise<void> {
  const errors: string[] = [];
  const onLine = (line: string): void => {
    const step = /^I: ([^:]+)\.\.\.$/.exec(line)?.[1];
    if (step) say(`  ${step} …`);
    if (line.startsWith('E: ')) errors.push(line.slice('E: '.length));
  };
  await runImageTool('mmdebstrap', args, { signal, onLine }).catch((error) => {
    // Later errors follow from the first. If that is not about finding packages, rethrow, since only the program's last output explains it.
    if (!/locate|candidate|fetch|Release file|held broken/.test(errors[0] ?? '')) throw error;
    const advice = 'check --suite, --include and --mirror, and that this host reaches the mirror';
    throw new Error(`Debian could not be installed: ${errors[0]!.replace(/\.$/, '')}; ${advice}`, { cause: error });
  });
}
