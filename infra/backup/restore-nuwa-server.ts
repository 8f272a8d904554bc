/** Creates the files for one server of a new Nuwa group from a snapshot, for the restore of Nuwa or of a whole cluster. */
import { mkdir, open, readdir, rm } from 'node:fs/promises';
import { messageOf } from '../../services/base/errors.ts';
import { type Logger, silentLogger } from '../../services/base/log.ts';
import type { GroupConfig, GroupMember, SnapshotMetadata } from '../../services/nuwa/core/raft/types.ts';
import { LogDamage } from '../../services/nuwa/log/damage.ts';
import { RESTORE_MARKER_FILE } from '../../services/nuwa/log/files.ts';
import type { LoadedSnapshot } from '../../services/nuwa/log/port.ts';
import type { RestoreOptions } from '../../services/nuwa/log/restore.ts';
import type { BytesBar } from '../terminal/bars.ts';

export interface NuwaFiles {
  restoreFiles(restore: RestoreOptions, log: Logger): Promise<LoadedSnapshot>;
  /** Index and term of the last log entry that a snapshot file covers. */
  snapshotMark(path: string): Promise<Pick<SnapshotMetadata, 'index' | 'term'>>;
}

export interface NuwaRestoreRequest {
  file: string;
  /** The server's directory. It must be empty, except for the files of an interrupted restore. */
  dir: string;
  members: readonly Pick<GroupMember, 'id' | 'address'>[];
}

export interface RestoredNuwaServer {
  index: number;
  term: number;
  revision: number;
  nodes: number;
  sessions: number;
}

/** Fails without a change if the directory is not empty. If the restore itself fails, as with a damaged snapshot, the directory is emptied again. */
export async function restoreNuwaServer(
  files: NuwaFiles,
  request: NuwaRestoreRequest,
  createProgressBar: (bytes: number) => BytesBar,
): Promise<RestoredNuwaServer> {
  const { file, dir } = request;
  const existing = await readdir(dir).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return undefined;
    throw new Error(`cannot restore into ${dir}: ${error.code === 'ENOTDIR' ? 'it is not a directory' : error.message}`, { cause: error });
  });
  if (existing && existing.length > 0 && !existing.includes(RESTORE_MARKER_FILE))
    throw new Error(`${dir} is not empty. Nothing was changed. Choose another directory with --data, or move its files away`);
  try {
    return await restoreFrom(files, request, createProgressBar);
  } catch (error) {
    await rm(dir, { recursive: true, force: true }).catch(() => {});
    if (existing) await mkdir(dir, { mode: 0o700, recursive: true }).catch(() => {});
    // The error names the copy in the server's directory and gives advice for a running server, so replace its message.
    const why = error instanceof LogDamage ? `it is damaged (${error.what}); use another snapshot` : messageOf(error);
    throw new Error(`${file} could not be restored: ${why}; ${dir} was emptied again`, { cause: error });
  }
}

async function restoreFrom(
  files: NuwaFiles,
  { file, dir, members }: NuwaRestoreRequest,
  createProgressBar: (bytes: number) => BytesBar,
): Promise<RestoredNuwaServer> {
  const { index } = await files.snapshotMark(file);
  const source = await open(file, 'r');
  const { size } = await source.stat();
  const bar = createProgressBar(size);
  const read = async (offset: number, bytes: number): Promise<Uint8Array> => {
    const { buffer, bytesRead } = await source.read(Buffer.alloc(bytes), 0, bytes, offset);
    bar.add(bytesRead);
    return buffer.subarray(0, bytesRead);
  };
  try {
    await mkdir(dir, { recursive: true, mode: 0o700 });
    const { mark, state } = await files.restoreFiles({ dir, config: configOf(members), index, bytes: size, read }, silentLogger);
    const { nodes, revision, sessions } = state;
    return { index: mark.index, term: mark.term, revision, nodes, sessions: sessions.size };
  } finally {
    bar.stop();
    await source.close();
  }
}

function configOf(members: NuwaRestoreRequest['members']): GroupConfig {
  const voters = members.map(({ id, address }): GroupMember => ({ id, address, role: 'voter' }));
  return { members: voters.sort((a, b) => (a.id < b.id ? -1 : 1)) };
}
