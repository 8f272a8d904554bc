/**
 * The sandbox of a node. With `--sandbox`, the programs of each container run as a separate user, so they can't read the keys and files of the
 * cluster or of other programs, or send them signals. Where the system allows it, commands also have their own /tmp and see only their own processes.
 */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { chmod, chown, lstat, mkdir, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { acquireLock } from '../../base/file-lock.ts';
import { inaccessibleAncestor, installationPaths, withOwnMounts, writeAccounts } from '../../sandbox/client.ts';
import { type IdRange, SHARED_MEMORY } from '../../sandbox/contract.ts';
import type { BatchRequest } from '../batch-contract.ts';
import { FuxiError } from '../contract.ts';
import { jobAccount, NAMESPACES } from '../runner/isolation/sandbox.ts';
import type { RunnerSandbox } from '../runner/messages.ts';
import { areUsed, possibleUsers } from './free-users.ts';

export interface Sandbox {
  /** Whether commands can run in an image, and without network. */
  readonly hasNamespaces: boolean;
  /** No container gets the first id, with which Tubo connects to registries and to the buckets of connections. */
  readonly users: IdRange;
  /** No container gets the last id either, with which Tubo compiles libraries. */
  readonly backgroundUid: number;
  /** Allocates the sandbox of a new container. `taken`: the uids of the other containers. */
  next(taken: ReadonlySet<number>): RunnerSandbox;
  /** Call when no container is left. */
  close(): Promise<void>;
}

export interface SandboxSettings {
  /** Directories that programs must be able to read. */
  paths?: readonly string[];
  /** Other directories that containers use. */
  sharedDirectories?: readonly string[];
  gpuGroups?: readonly number[];
}

/** Sets up the sandbox, or throws an error that says why it is unavailable. */
export async function openSandbox(
  dataDir: string,
  { paths = [], sharedDirectories = [], gpuGroups = [] }: SandboxSettings = {},
): Promise<Sandbox> {
  if (process.platform !== 'linux') throw new Error('--sandbox works on Linux only');
  if (process.getuid?.() !== 0) throw new Error('--sandbox needs Tubo to run as root, because only root can start programs as other users');
  for (const path of [dataDir, ...paths]) {
    const closed = await inaccessibleAncestor(path);
    if (closed !== undefined)
      throw new Error(`--sandbox needs directories that other users can reach, but ${closed} is closed to them, and ${path} is in it`);
  }
  const hasNamespaces = await promisify(execFile)(NAMESPACES[0]!, [...NAMESPACES.slice(1), 'setpriv', '--clear-groups', 'true']).then(
    // A private /tmp would hide the containers' directories if they are below /tmp.
    () => !dataDir.startsWith('/tmp/'),
    () => false,
  );
  const wouldBeHidden = [dataDir, ...installationPaths(), ...sharedDirectories].some((path) => `${path}/`.startsWith(`${SHARED_MEMORY}/`));
  const hasOwnShm = hasNamespaces && existsSync(SHARED_MEMORY) && !wouldBeHidden;
  const users = await claimUsers();
  if (!users)
    throw new Error('--sandbox has no users left for this Tubo: other Tubos, accounts, services or containers of this host use their ids');
  let last = 0;
  return {
    hasNamespaces,
    users: { first: users.first, count: UIDS_PER_NODE },
    backgroundUid: users.first + UIDS_PER_NODE - 1,
    next(taken) {
      for (let tried = 0; tried < UIDS_PER_NODE; tried++) {
        last = (last % (UIDS_PER_NODE - 2)) + 1;
        const uid = users.first + last;
        if (!taken.has(uid)) return { uid, hasNamespaces, hasOwnShm, gpuGroups };
      }
      throw new FuxiError('NodeLost', `this node can sandbox ${UIDS_PER_NODE - 2} containers at a time, and is at that limit`);
    },
    close: () => users.release(),
  };
}

/**
 * Returns the command prefix that gives a process of root, and all that it starts, the account of the container's user and a private /dev/shm.
 * @param directory where the account's files go; the user must not own it
 */
export async function prepareMounts(
  sandbox: RunnerSandbox | undefined,
  { directory, home, memoryMiB }: { directory: string; home: string; memoryMiB: number },
): Promise<string[]> {
  if (!sandbox?.hasNamespaces) return [];
  await writeAccounts(directory, jobAccount(sandbox, home));
  return withOwnMounts([], { accountsDirectory: directory, sharedMemoryMiB: sandbox.hasOwnShm ? memoryMiB : undefined });
}

/** Throws if the task needs an image or network isolation, and this node's sandbox can't provide it. */
export function assertCanIsolate({ image, network }: BatchRequest, sandbox: RunnerSandbox | undefined): void {
  const wanted = image !== undefined ? '"image"' : network === false ? '"network": false' : undefined;
  if (wanted === undefined || sandbox?.hasNamespaces) return;
  throw new FuxiError('ProgramFailed', `${wanted} of a task needs a node with a sandbox, and ${missingIsolation(sandbox)}`);
}

/** Says what a node without namespaces needs. */
export const missingIsolation = (sandbox: object | undefined): string =>
  sandbox
    ? 'the sandbox of this node has no namespaces: they need the program "unshare", and a data directory outside /tmp'
    : 'this node has none: start "feitian up" or its Tubo with --sandbox, as root on Linux';

/** Creates a world-writable directory with the sticky bit, like /tmp. */
export async function makeOpenDirectory(path: string): Promise<void> {
  await mkdir(path, { recursive: true });
  await chmod(path, 0o1777);
}

/** Recursively changes the owner of a directory. Symbolic links are not followed. */
export async function chownTree(uid: number, path: string): Promise<void> {
  const found = await lstat(path);
  if (found.isSymbolicLink()) return;
  await chown(path, uid, uid);
  if (found.isDirectory()) for (const name of await readdir(path)) await chownTree(uid, join(path, name));
}

/**
 * Number of uids that one Tubo claims. Several Tubos can run on one host, as in a local cluster, and each needs its own range, because it kills all
 * processes of its uids. The claim is a lock that ends with the Tubo's process.
 */
export const UIDS_PER_NODE = 256;

export interface ClaimedUsers {
  first: number;
  release(): Promise<void>;
}

/** Claims a free range of uids. @returns undefined if all ranges are in use. */
export async function claimUsers(directory = '/run/feitian-users', isTaken = areUsed): Promise<ClaimedUsers | undefined> {
  await mkdir(directory, { recursive: true });
  for (const first of await possibleUsers(UIDS_PER_NODE)) {
    const file = join(directory, `${first}.json`);
    // If a claim file exists, skip the check for ids in use: any processes with these uids were started by the Tubo that made the claim.
    if (!existsSync(file) && (await isTaken({ first, count: UIDS_PER_NODE }))) continue;
    if ((await acquireLock(file)).acquired) return { first, release: () => rm(file, { force: true }) };
  }
  return undefined;
}
