/**
 * Starts a program in the root file system of an image.
 *
 * Only root can change the root directory of a process, but host programs that run as root must never see the image's environment variables, since
 * some, such as LD_PRELOAD, load code. So there are two shells. The first runs as root and makes the mounts. The second runs as the program's user.
 * Once it has started, the first moves both into the image (`pivot_root` moves every process that is in the old root). The second then sets the
 * variables and execs the program.
 *
 * Opening a FIFO blocks until the other end is opened, so one FIFO synchronizes both shells.
 */
import { basename, join } from 'node:path';
import { UNWRAP_AND_EXEC } from '../../../base/wrapped-variables.ts';
import type { ImageOfTask } from '../messages.ts';

/** The working directory in an image. */
export const WORK_IN_IMAGE = '/feitian/work';

/** What a container shares with its image, such as libraries (see tubo/container-image.ts). */
export const SHARED_IN_IMAGE = '/feitian/shared';
export const LIBRARIES_IN_IMAGE = `${SHARED_IN_IMAGE}/libraries`;
/** Where an installer finds the node's root, which it can also read without an image. Its settings name files there, such as certificates. */
export const NODE_IN_IMAGE = '/feitian/host';

/** The files in which an image names its users and groups. */
export const ACCOUNT_FILES = ['/etc/passwd', '/etc/group'];

/** Mount points created in every image for the node's own files. For a task's program, the node's root ends up below a directory that only root can enter. */
export const IMAGE_MOUNTS: { directories: [path: string, mode: number][]; files: string[] } = {
  directories: [
    ['/proc', 0o755],
    ['/dev', 0o755],
    ['/sys', 0o755],
    ['/tmp', 0o755],
    ['/etc', 0o755],
    ['/feitian', 0o755],
    [WORK_IN_IMAGE, 0o755],
    ['/feitian/task', 0o755],
    [SHARED_IN_IMAGE, 0o755],
    [LIBRARIES_IN_IMAGE, 0o755],
    [NODE_IN_IMAGE, 0o755],
    ['/feitian/node', 0o700],
    ['/feitian/node/root', 0o755],
  ],
  files: ['/etc/hosts', '/etc/resolv.conf', ...ACCOUNT_FILES],
};

const BECOME_PROGRAM = `read -r entered < "$1" && cd -P "$2" || exit 125
shift 2
while [ "$1" != -- ]; do export "$1"; shift; done
shift
${UNWRAP_AND_EXEC}`;

/** The arguments before `--` are pairs of a path on the node, which may be missing, and its mount point. */
const ENTER = `root=$1 tmp=$2 old=$3; shift 3
mount --bind "$root" "$root" && mount -o remount,bind,ro "$root" && mount --rbind /dev "$root/dev" && mount --rbind /sys "$root/sys" || exit 125
while [ "$1" != -- ]; do
  if [ -e "$1" ]; then mount --bind "$1" "$2" || exit 125; fi
  shift 2
done
shift
mkfifo -m 644 "$tmp/entering" || exit 125
{ rm "$tmp/entering"; cd "$root" && pivot_root . ".$old" && echo entered >&3; } 3> "$tmp/entering" &
exec "$@"`;

const DEFAULT_VARIABLES = { PATH: '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin', HOME: '/tmp', SHELL: '/bin/sh' };

export const variablesOfImage = ({ environment }: Pick<ImageOfTask, 'environment'>): Record<string, string> => ({
  ...DEFAULT_VARIABLES,
  ...Object.fromEntries(environment.map((variable) => variable.split(/=(.*)/s))),
});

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
  const { root, accountsDirectory, isForInstaller } = image;
  const variables = { ...variablesOfImage(image), TMPDIR: '/tmp', FEITIAN_PROGRAMS_DIR: WORK_IN_IMAGE };
  const mounts = [
    ...['/proc', '/etc/hosts', '/etc/resolv.conf'].map((path) => ({ from: path, to: path })),
    ...ACCOUNT_FILES.map((to) => ({ from: join(accountsDirectory, basename(to)), to })),
    { from: workDirectory, to: WORK_IN_IMAGE },
    { from: join(workDirectory, '../task'), to: '/feitian/task' },
    { from: tmpDirectory, to: '/tmp' },
    ...image.mounts,
  ].flatMap(({ from, to }) => [from, join(root, to)]);
  // An installer uses the directories beside its own, and must not find the node's /tmp in the node's root.
  const [directory, oldRoot, hidden] = isForInstaller
    ? [workDirectory, NODE_IN_IMAGE, [tmpDirectory, '/tmp']]
    : [WORK_IN_IMAGE, '/feitian/node/root', []];
  return [
    ...['sh', '-c', ENTER, 'sh', root, tmpDirectory, oldRoot, ...mounts, ...hidden, '--'],
    ...asUser,
    ...['sh', '-c', BECOME_PROGRAM, 'feitian', join(tmpDirectory, 'entering'), directory],
    ...Object.entries(variables).map((entry) => entry.join('=')),
    ...['--', program, ...rest],
  ];
}
