import { createRequire } from 'node:module';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { EcsError } from '../../services/ecs/contract.ts';
import { say } from '../terminal/action.ts';
import { type Program, ProgramFailed, runImageTool } from './programs.ts';
import type { Workspace } from './workspace.ts';

/** The exit code of tar-to-ext4-main.ts for a bad archive. It is EX_DATAERR of sysexits.h. */
export const EXIT_BAD_IMAGE = 65;

const isRoot = (): boolean => process.getuid?.() === 0;
export const programsForTarToExt4 = (): Program[] => (isRoot() ? ['mke2fs'] : ['mke2fs', 'fakeroot']);

/**
 * For ECS images: writes the root file system from a tar, Docker or OCI archive as ext4, at `offset` of the new file `disk`. Only root can set the
 * owners of files, so this runs in a child process, which fakeroot can wrap.
 */
export async function tarToExt4(tar: string, disk: string, offset: number, { directory, signal }: Workspace): Promise<void> {
  say('making the file system …');
  const tsx = pathToFileURL(createRequire(import.meta.url).resolve('tsx')).href;
  const main = fileURLToPath(new URL('./tar-to-ext4-main.ts', import.meta.url));
  const node = [process.execPath, '--import', tsx, main, tar, directory, disk, String(offset)];
  const [program, ...args] = isRoot() ? node : ['fakeroot', '--', ...node];
  try {
    // fakeroot does not see what Node does through io_uring.
    await runImageTool(program!, args, { signal, env: { UV_USE_IO_URING: '0' } });
  } catch (error) {
    if (!(error instanceof ProgramFailed)) throw error;
    if (error.exitCode === EXIT_BAD_IMAGE) throw new EcsError('BadImage', error.output);
    throw new Error(`the file system could not be made: ${error.output || error.message}`, { cause: error });
  }
}
