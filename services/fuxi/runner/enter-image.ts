/**
 * Starts a command in the root file system of an image.
 *
 * Only root can change the root directory of a process, but host programs that run as root must never see the image's environment variables, since
 * some, such as LD_PRELOAD, load code. So there are two shells. The first runs as root and makes the mounts. The second runs as the program's user.
 * Once it has started, the first moves both into the image (`pivot_root` moves every process that is in the old root). The second then sets the
 * variables and execs the program.
 *
 * Opening a FIFO blocks until the other end is opened, so one FIFO synchronizes both shells.
 */
import { join } from 'node:path';
import { UNWRAP_AND_EXEC } from '../../base/wrapped-variables.ts';
import type { ImageOfTask } from './messages.ts';

/** The working directory in an image. */
export const WORK_IN_IMAGE = '/feitian/work';

/** The files in which an image names its users and groups. */
export const ACCOUNT_FILES = ['/etc/passwd', '/etc/group'];

/** Mount points created in every image for the node's own files. The node's root ends up below a directory that only root can enter. */
export const IMAGE_MOUNTS: { directories: [path: string, mode: number][]; files: string[] } = {
  directories: [
    ['/proc', 0o755],
    ['/dev', 0o755],
    ['/tmp', 0o755],
    ['/etc', 0o755],
    ['/feitian', 0o755],
    [WORK_IN_IMAGE, 0o755],
    ['/feitian/task', 0o755],
    ['/feitian/node', 0o700],
    ['/feitian/node/root', 0o755],
  ],
  files: ['/etc/hosts', '/etc/resolv.conf', ...ACCOUNT_FILES],
};

const BECOME_PROGRAM = `read -r entered < "$1" && cd ${WORK_IN_IMAGE} || exit 125
shift
while [ "$1" != -- ]; do export "$1"; shift; done
shift
${UNWRAP_AND_EXEC}`;

const ENTER = `root=$1 work=$2 tmp=$3 accounts=$4; shift 4
mount --bind "$root" "$root" && mount -o remount,bind,ro "$root" && mount --rbind /dev "$root/dev" && mount --bind /proc "$root/proc" &&
mount --bind "$accounts/passwd" "$root/etc/passwd" && mount --bind "$accounts/group" "$root/etc/group" &&
mount --bind "$work" "$root${WORK_IN_IMAGE}" && mount --bind "$tmp" "$root/tmp" &&
  mount --bind "$work/../task" "$root/feitian/task" && mkfifo -m 644 "$tmp/entering" || exit 125
for file in /etc/hosts /etc/resolv.conf; do
  if [ -e "$file" ]; then mount --bind "$file" "$root$file" || exit 125; fi
done
{ rm "$tmp/entering"; cd "$root" && pivot_root . feitian/node/root && echo entered >&3; } 3> "$tmp/entering" &
exec "$@"`;

const DEFAULT_PATH = 'PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

export interface ImageEntry {
  image: ImageOfTask;
  /** The command prefix that switches to the program's user. */
  asUser: readonly string[];
  workDirectory: string;
  tmpDirectory: string;
}

/** Wraps a command so that root, in new namespaces, starts it inside the image. */
export function enterImage([file, ...rest]: readonly string[], { image, asUser, workDirectory, tmpDirectory }: ImageEntry): string[] {
  const program = file!.startsWith(`${workDirectory}/`) ? join(WORK_IN_IMAGE, file!.slice(workDirectory.length)) : file!;
  const own = ['TMPDIR=/tmp', `FEITIAN_PROGRAMS_DIR=${WORK_IN_IMAGE}`];
  const environment = [DEFAULT_PATH, 'HOME=/tmp', 'SHELL=/bin/sh', ...image.environment, ...own];
  return [
    ...['sh', '-c', ENTER, 'sh', image.root, workDirectory, tmpDirectory, image.accountsDirectory],
    ...asUser,
    ...['sh', '-c', BECOME_PROGRAM, 'feitian', join(tmpDirectory, 'entering'), ...environment, '--', program, ...rest],
  ];
}
