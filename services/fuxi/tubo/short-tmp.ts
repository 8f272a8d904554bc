/**
 * Gives a container's `tmp` a short path. Programs create Unix sockets in TMPDIR, and a socket's path has at most 103 bytes on macOS and 107 on Linux.
 * Only a link is in /tmp, so the files stay on the node's disk, and count for their container. The link names the parent of `tmp`, because `find` and
 * `du` don't follow one at the end of a path.
 */
import { randomBytes } from 'node:crypto';
import { chmodSync, readdirSync, readlinkSync, symlinkSync, unlinkSync } from 'node:fs';
import { join } from 'node:path';
import { tryOr } from '../../base/errors.ts';

/** The node's own TMPDIR may be long, as on macOS. */
const LINKS_DIRECTORY = '/tmp';
const PREFIX = 'feitian.';

export interface ShortTmp {
  path: string;
  remove(): void;
}

/** Also closes `tmp` to other users. @returns undefined if /tmp is not writable */
export function createShortTmp(containerDirectory: string): ShortTmp | undefined {
  chmodSync(join(containerDirectory, 'tmp'), 0o700);
  const link = join(LINKS_DIRECTORY, PREFIX + randomBytes(6).toString('hex'));
  return tryOr(() => {
    symlinkSync(containerDirectory, link);
    return { path: join(link, 'tmp'), remove: () => removeLink(link) };
  }, undefined);
}

/** Removes the links that a Tubo has left when it crashed. */
export function removeShortTmps(containersDirectory: string): void {
  for (const name of tryOr(() => readdirSync(LINKS_DIRECTORY), [])) {
    const link = join(LINKS_DIRECTORY, name);
    if (name.startsWith(PREFIX) && tryOr(() => readlinkSync(link), '').startsWith(`${containersDirectory}/`)) removeLink(link);
  }
}

const removeLink = (link: string): void => tryOr(() => unlinkSync(link), undefined);
