import { type ChildProcess, fork } from 'node:child_process';
import { rm } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { setPriority } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { tryOr } from '../../base/errors.ts';
import type { Logger } from '../../base/log.ts';
import type { SnapshotMetadata } from '../core/raft/types.ts';
import type { SnapshotName } from '../log/files.ts';

/**
 * Snapshots are made by a separate process from the newest snapshot and the log: it loads the snapshot, applies the log like a starting server, and
 * writes the resulting tree. The server only has to close the segments that are read.
 *
 * The usual methods write the server's own tree, which changes with every entry. So the server would have to stop while writing (half a second for a
 * million nodes), keep two versions of everything that changes, which makes all changes and reads slower, or fork, which Node cannot do. But the same
 * code with the same entries produces the same tree, so the server's own is not needed.
 *
 * This temporarily takes the memory of a second tree, and CPU time at a low priority: three seconds for a million nodes, or ten and more on a busy
 * host, while the log grows. It also has an advantage: each snapshot is made from the previous one, so any damage that would make a restart fail is
 * found now, while the server still has the tree in memory.
 */
export interface SnapshotRequest {
  dir: string;
  /** The snapshot covers all log entries up to this index. */
  index: number;
  /** The newest snapshot, and the closed segments after it. */
  from: { snapshot: SnapshotName; segments: readonly number[] };
  /** Name of the new file, which must not be in use. */
  to: string;
}

export type SnapshotterMessage = { kind: 'made'; mark: SnapshotMetadata } | { kind: 'failed'; problem: string };

/** Nice value. Other processes on the host come first, but a busy host must not starve snapshots, because the log grows meanwhile. */
const PRIORITY = 5;
const STDERR_TAIL_MAX = 2_000;

/** Resolves when the file is complete, on disk and checked. If it rejects, the process has ended and the file is deleted. */
export async function runSnapshotter({
  log,
  signal,
  ...request
}: SnapshotRequest & { log: Logger; signal: AbortSignal }): Promise<SnapshotMetadata> {
  signal.throwIfAborted();
  const { program, execArgv } = snapshotterCommand();
  const child = fork(program, [], { execArgv, serialization: 'advanced', stdio: ['ignore', 'ignore', 'pipe', 'ipc'] });
  const kill = (): void => {
    child.kill('SIGKILL');
  };
  signal.addEventListener('abort', kill);
  lowerPriority(child);
  log.debug({ index: request.index, childPid: child.pid }, 'nuwa.snapshotter.started');
  try {
    const ended = untilExit(child);
    const answered = captureAnswer(child);
    child.send(request, () => {}); // if it has already exited, `untilExit` reports that
    const { problem } = await ended;
    const answer = answered();
    if (answer?.kind === 'made') return answer.mark;
    signal.throwIfAborted();
    throw new Error(answer?.problem ?? `the snapshotter ended without an answer: ${problem}`);
  } catch (error) {
    for (const name of [request.to, `${request.to}.tmp`]) await rm(join(request.dir, name), { force: true }).catch(() => {});
    throw error;
  } finally {
    signal.removeEventListener('abort', kill);
  }
}

/** Call this right after the process has started, because only the threads that it creates later inherit the priority. */
function lowerPriority({ pid }: ChildProcess): void {
  // It may have ended already, or the system may not allow this. The snapshot is made anyway.
  if (pid !== undefined) tryOr(() => setPriority(pid, PRIORITY), undefined);
}

function captureAnswer(child: ChildProcess): () => SnapshotterMessage | undefined {
  let answer: SnapshotterMessage | undefined;
  child.once('message', (message: SnapshotterMessage) => {
    answer = message;
  });
  return () => answer;
}

/** Resolves when the process has ended and all its output was read, or if it could not be started. */
function untilExit(child: ChildProcess): Promise<{ problem: string }> {
  let stderrTail = '';
  child.stderr?.setEncoding('utf8').on('data', (text: string) => {
    stderrTail = (stderrTail + text).slice(-STDERR_TAIL_MAX);
  });
  return new Promise((resolve) => {
    child.once('error', ({ message }) => resolve({ problem: message }));
    child.once('close', (code, killedBy) => resolve({ problem: `${killedBy ?? `code ${code}`} ${stderrTail}`.trimEnd() }));
  });
}

/** The compiled program in a build, otherwise the source through tsx. It loads the same tree as this process, so it gets the same heap size. */
function snapshotterCommand(): { program: string; execArgv: string[] } {
  const heap = process.execArgv.filter((option) => /^--max[-_]old[-_]space[-_]size=/.test(option));
  const build = process.env.FEITIAN_BUILD;
  if (build) return { program: join(build, 'snapshotter.js'), execArgv: heap };
  const tsx = createRequire(import.meta.url).resolve('tsx/esm');
  return { program: fileURLToPath(new URL('main.ts', import.meta.url)), execArgv: [...heap, '--import', pathToFileURL(tsx).href] };
}
