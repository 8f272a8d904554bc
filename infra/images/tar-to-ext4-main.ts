/** The child process of tar-to-ext4.ts: unpacks a root file system, checks it, and writes it as ext4. It runs as root or under fakeroot. */
import { lstat, open } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { hasErrno } from '../../services/base/errno.ts';
import { hasCode, messageOf, reasonOf } from '../../services/base/errors.ts';
import { EcsError } from '../../services/ecs/contract.ts';
import type { ImageTree } from '../../services/fuxi/tubo/image-tree.ts';
import { unpackRoot } from '../../services/fuxi/tubo/unpack-image.ts';
import { makeExt4 } from './make-ext4.ts';
import { EXIT_BAD_IMAGE } from './tar-to-ext4.ts';

const END_BYTES = 1024;

/** A tar ends with blocks of zeros. Without this check, a truncation between two files would go unnoticed. */
async function checkEnd(tar: string): Promise<void> {
  await using file = await open(tar);
  const { size } = await file.stat();
  const { buffer } = await file.read(Buffer.alloc(END_BYTES), 0, END_BYTES, Math.max(0, size - END_BYTES));
  if (buffer.some((byte) => byte !== 0)) throw new EcsError('BadImage', 'this tar is cut off; copy it again');
}

async function checkSystem(tree: ImageTree): Promise<void> {
  const isFile = async (name: string): Promise<boolean> => (await lstat(await tree.resolve(name)).catch(() => {}))?.isFile() ?? false;
  const hasSystemd = (await isFile('/sbin/init')) && basename(await tree.resolve('/sbin/init')) === 'systemd';
  const hasSshd = (await isFile('/usr/sbin/sshd')) || (await isFile('/usr/bin/sshd'));
  const missing = [
    ...(hasSystemd ? [] : [{ what: 'no systemd as /sbin/init', install: 'systemd-sysv' }]),
    ...(hasSshd ? [] : [{ what: 'no sshd', install: 'openssh-server' }]),
  ];
  if (missing.length === 0) return;
  const [what, install] = [missing.map(({ what }) => what).join(' and '), missing.map(({ install }) => install).join(' ')];
  throw new EcsError('BadImage', `its root file system has ${what}; install these packages in it (Debian's names): ${install}`);
}

const [tar, directory, disk, offset] = process.argv.slice(2) as [string, string, string, string];
// Sets the mode of directories that the tar does not list.
process.umask(0o022);
try {
  await checkEnd(tar);
  const { tree } = await unpackRoot(tar, directory, { keepsOwners: true }).catch((error) => {
    const isHostError = hasErrno(error, 'ENOSPC', 'EDQUOT', 'EIO', 'EPERM', 'EACCES', 'EINVAL');
    throw isHostError ? error : new EcsError('BadImage', `it can't be unpacked: ${messageOf(error)}`);
  });
  await checkSystem(tree);
  await makeExt4(join(directory, 'root'), disk, Number(offset));
} catch (error) {
  console.error(reasonOf(error));
  process.exitCode = hasCode(error, 'BadImage') ? EXIT_BAD_IMAGE : 1;
}
