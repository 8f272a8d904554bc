/**
 * A lock between the processes of one host: a file that names the process that holds it.
 *
 * The file is created with `link`, which succeeds for only one process. A killed holder leaves its file behind. If two processes find such a file,
 * they must not both remove it, because the second would remove the new lock of the first. So a process first takes a second lock, whose name is
 * derived from the contents of the stale file. It then checks the file again and renames its own file over it. A process that is killed during these
 * steps leaves a stale second lock, which is replaced in the same way.
 */

import { createHash, randomBytes } from 'node:crypto';
import { link, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';
import { ignoreErrno } from './errno.ts';
import { isSameProcess, type ProcessIdentity, processStartTime } from './process.ts';

export type LockOutcome = { acquired: true } | { acquired: false; holder: ProcessIdentity };

/** To release the lock, delete the file. */
export async function acquireLock(path: string): Promise<LockOutcome> {
  const nonce = randomBytes(6).toString('hex'); // makes the contents of every lock file unique
  const ownFile = `${path}.${nonce}`;
  const startTime = (await processStartTime(process.pid))!;
  try {
    await writeFile(ownFile, JSON.stringify({ pid: process.pid, startTime, nonce }), { mode: 0o600 });
    for (;;) {
      if (await tryLink(ownFile, path)) return { acquired: true };
      const found = await readOrNone(path);
      if (found === undefined) continue;
      const holder = await livingHolder(found);
      if (holder) return { acquired: false, holder };
      if (await tryReplaceStale(path, found, ownFile)) return { acquired: true };
    }
  } finally {
    await rm(ownFile, { force: true });
  }
}

/** The process that holds the lock, if it is still running. */
export async function lockHolder(path: string): Promise<ProcessIdentity | undefined> {
  const found = await readOrNone(path);
  return found === undefined ? undefined : await livingHolder(found);
}

async function livingHolder(text: string): Promise<ProcessIdentity | undefined> {
  const holder = text.startsWith('{') ? (JSON.parse(text) as ProcessIdentity) : await parseLegacyHolder(text);
  return holder && (await isSameProcess(holder.pid, holder.startTime)) ? holder : undefined;
}

/** Parses the lock format of Nuwa 0.1, `<pid> <start>`, where `<start>` is only the last part of the current start time format. */
async function parseLegacyHolder(text: string): Promise<ProcessIdentity | undefined> {
  const [, pid, start] = /^(\d+) (.+)$/.exec(text) ?? [];
  const startTime = await processStartTime(Number(pid));
  return start !== undefined && startTime?.endsWith(`-${start}`) ? { pid: Number(pid), startTime } : undefined;
}

async function tryReplaceStale(path: string, staleContents: string, ownFile: string): Promise<boolean> {
  const secondLock = `${path}.${createHash('sha256').update(staleContents).digest('hex').slice(0, 16)}`;
  const { acquired } = await acquireLock(secondLock);
  if (!acquired) {
    await delay(5); // another process is replacing the lock
    return false;
  }
  try {
    if ((await readOrNone(path)) !== staleContents) return false;
    await rename(ownFile, path);
    return true;
  } finally {
    await rm(secondLock, { force: true });
  }
}

async function tryLink(from: string, to: string): Promise<boolean> {
  return (await link(from, to).then(() => true, ignoreErrno('EEXIST'))) ?? false;
}

function readOrNone(path: string): Promise<string | undefined> {
  return readFile(path, 'utf8').catch(() => undefined);
}
