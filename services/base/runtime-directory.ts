/**
 * Creates directories for the sockets and keys of a process that runs for months. /tmp is the last resort, because the system deletes old files
 * there. $XDG_RUNTIME_DIR is never used, because it is deleted when its user logs out.
 */
import { once } from 'node:events';
import { chmod, mkdir, mkdtemp, realpath, rm } from 'node:fs/promises';
import { createServer } from 'node:net';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { keepFresh } from './keep-fresh.ts';

/** A socket path has at most 104 bytes. It must also avoid special characters, because it is passed in lists and options. */
const USABLE_PARENT = /^[\w./-]{1,56}$/;

/** Creates a directory that only this user can enter. For root, its parent is accessible to other users. The caller removes it. */
export async function makeRuntimeDirectory(prefix: string): Promise<string> {
  try {
    return await makeOutsideTmp(prefix);
  } catch {
    const directory = await mkdtemp(join(await realpath('/tmp'), prefix));
    keepFresh(directory);
    return directory;
  }
}

async function makeOutsideTmp(prefix: string): Promise<string> {
  const isRoot = process.getuid?.() === 0;
  const wanted = isRoot ? '/run/feitian' : join(homedir(), '.local/state/feitian/run');
  await mkdir(wanted, { recursive: true });
  await chmod(wanted, isRoot ? 0o755 : 0o700);
  const parent = await realpath(wanted);
  if (!USABLE_PARENT.test(parent)) throw new Error(`${parent} is not usable for socket paths`);
  const directory = await mkdtemp(join(parent, prefix));
  try {
    // Some network file systems do not support Unix sockets.
    const server = createServer().listen(join(directory, 'probe'));
    await once(server, 'listening');
    await once(server.close(), 'close');
    return directory;
  } catch (error) {
    await rm(directory, { recursive: true, force: true });
    throw error;
  }
}
