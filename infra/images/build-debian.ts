/** Builds one Debian disk that boots as a virtual machine, and whose partition runs as a container. Nothing is mounted for the disk. */
import { open, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { shellWords } from '../../services/base/shell-words.ts';
import { say } from '../cli/ui/action.ts';
import { bootSectors, PARTITION_OFFSET } from './boot-sectors.ts';
import { BOOT_PACKAGES, DPKG_OPTIONS, GRUB_FILES, GRUB_SCRIPT, INITRD_SCRIPT, SYSTEM_PACKAGES, SYSTEM_SCRIPT } from './debian-recipe.ts';
import { requirePrograms, run } from './programs.ts';
import { tarPrograms, tarToExt4 } from './tar-to-ext4.ts';
import type { Workspace } from './workspace.ts';

export interface DebianOptions {
  suite: string;
  /** More packages. */
  include?: string[];
  /** @default Debian's own servers, with updates and security updates */
  mirror?: string;
}

const inside = (script: string): string => `chroot "$1" sh -ec ${shellWords([script])}`;

/** @returns a raw disk in the workspace */
export async function buildDebian({ suite, include = [], mirror }: DebianOptions, workspace: Workspace): Promise<string> {
  requirePrograms('build an image', ['mmdebstrap', ...tarPrograms()]);
  const fileOf = (name: string): string => join(workspace.directory, name);
  const [tar, disk, boot, core] = [fileOf('root.tar'), fileOf('disk.raw'), fileOf('boot.img'), fileOf('core.img')];
  // Only a PC has a BIOS. On other processors the image is for containers.
  const isBootable = process.arch === 'x64';
  const forBoot = [
    `--include=${BOOT_PACKAGES.join(',')}`,
    `--essential-hook=${inside(INITRD_SCRIPT)}`,
    `--customize-hook=${inside(GRUB_SCRIPT)}`,
    `--customize-hook=${shellWords(['download', GRUB_FILES.boot, boot])}`,
    `--customize-hook=${shellWords(['download', GRUB_FILES.core, core])}`,
  ];
  const options = [
    '--variant=minbase',
    `--include=${[...SYSTEM_PACKAGES, ...include].join(',')}`,
    ...DPKG_OPTIONS.map((option) => `--dpkgopt=${option}`),
    ...(isBootable ? forBoot : []),
    `--customize-hook=${inside(SYSTEM_SCRIPT)}`,
  ];
  say(`installing Debian ${suite}; this takes a few minutes`);
  // mmdebstrap mounts /dev and /proc in a temporary directory of its own. That stays outside the workspace, which is removed recursively.
  await run('mmdebstrap', [...options, '--', suite, tar, ...(mirror ? [mirror] : [])], { signal: workspace.signal, onLine: showStep });
  await tarToExt4(tar, disk, isBootable ? PARTITION_OFFSET : 0, workspace);
  if (isBootable) {
    await using file = await open(disk, 'r+');
    await file.writeFile(bootSectors(await readFile(boot), await readFile(core), (await file.stat()).size));
  }
  return disk;
}

function showStep(line: string): void {
  const step = /^I: (.+)\.\.\.$/.exec(line)?.[1];
  if (step) say(`  ${step} …`);
}
