/**
 * Keeps the total size of a cluster's logs below one limit: the logs of its processes, of services and of jobs.
 *
 *     logs/oss.log                                       a process writes to it for as long as it runs
 *     nodes/node-1/tubo/services/web/logs/web.log        the same, for an instance of a service
 *     nodes/node-1/tubo/logs/<run>/<task>/3.1.log        an attempt of a job, with the end of a long log in 3.1.log.end/
 *
 * The first two kinds get half of the limit, in equal shares. A log above its share is rotated: its tail is copied to `<log>.1`, and it is truncated.
 * So its process keeps writing to the same file, whichever launcher started it, and `tail -F` keeps working. Rotated logs and job logs share the
 * other half; when it is full, the oldest are deleted.
 */
import { createReadStream, createWriteStream } from 'node:fs';
import { lstat, readdir, rm, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { formatBytes } from '../../services/base/units.ts';
import { applicationPaths, servicesDirectory } from '../../services/dayu/agent/paths.ts';
import { clusterLayoutOf } from '../directory/layout.ts';

/** Most disks have this much to spare. A cluster of four nodes with 25 processes keeps at least the last 20 MB of each. */
export const LOGS_BYTES_MAX = 1024 ** 3;

interface LogFile {
  path: string;
  bytes: number;
  changedMs: number;
}

/** Enforces the limit once. A log can grow beyond its share until the next call. */
export async function limitLogs(dir: string, bytesMax: number = LOGS_BYTES_MAX): Promise<void> {
  const { logs, dataOf } = clusterLayoutOf(dir);
  const tuboDirs = (await namesIn(join(dir, 'nodes'))).map((node) => dataOf('tubo', node));
  const services = tuboDirs.map(servicesDirectory);
  const serviceLogs = await Promise.all(
    services.map(async (all) => (await namesIn(all)).map((application) => applicationPaths(all, application).logs)),
  );
  const logDirectories = [logs, ...serviceLogs.flat()];

  const activeLogs = (await filesIn(logDirectories)).filter(({ path }) => path.endsWith('.log'));
  const share = Math.floor(bytesMax / 2 / activeLogs.length);
  for (const { path, bytes } of activeLogs) if (bytes > share) await rotate(path, share);

  const rotated = (await filesIn(logDirectories)).filter(({ path }) => path.endsWith('.log.1'));
  const jobLogs = await attemptLogs(tuboDirs.map((tuboDir) => join(tuboDir, 'logs')));
  let left = bytesMax / 2;
  for (const log of [...rotated, ...jobLogs].sort((a, b) => b.changedMs - a.changedMs)) {
    left -= log.bytes;
    if (left >= 0) continue;
    if (rotated.includes(log)) await rm(log.path, { force: true });
    else await clearAttempt(log.path, `the cluster's logs had reached their limit of ${formatBytes(bytesMax)}`);
  }
}

/** Clearing a shorter log frees nothing, because the placeholder line takes one disk block too. */
const BLOCK_BYTES = 4_096;

/** Frees space in one Tubo's data directory: removes attempt logs and rotated service logs last changed before `beforeMs`. @returns bytes freed */
export async function clearOldLogs(tuboDir: string, beforeMs: number): Promise<number> {
  const services = servicesDirectory(tuboDir);
  const serviceLogs = await filesIn((await namesIn(services)).map((application) => applicationPaths(services, application).logs));
  const isOld = ({ changedMs, bytes }: LogFile): boolean => changedMs < beforeMs && bytes > BLOCK_BYTES;
  const rotated = serviceLogs.filter((log) => log.path.endsWith('.log.1') && isOld(log));
  const jobLogs = (await attemptLogs([join(tuboDir, 'logs')])).filter(isOld);
  for (const { path } of rotated) await rm(path, { force: true });
  for (const { path } of jobLogs) await clearAttempt(path, 'the disk of its node was almost full');
  return [...rotated, ...jobLogs].reduce((sum, { bytes }) => sum + bytes, 0);
}

/** Copies the tail to `<log>.1` and truncates the log. Lines written in between (about 1 ms) are lost, as is the copy on a full disk. */
async function rotate(log: string, bytesMax: number): Promise<void> {
  const { size } = await lstat(log);
  const copy = createWriteStream(`${log}.1`, { mode: 0o600 });
  await pipeline(createReadStream(log, { start: Math.max(0, size - bytesMax) }), copy).catch(() => rm(`${log}.1`, { force: true }));
  await truncate(log, 0);
}

/** Leaves a placeholder line, because a missing log would mean that the attempt printed nothing. */
async function clearAttempt(log: string, because: string): Promise<void> {
  await rm(`${log}.end`, { recursive: true, force: true });
  await writeFile(log, `[this log was removed, because ${because}]\n`);
}

/** One entry for each attempt, with all parts of its log. */
async function attemptLogs(directories: readonly string[]): Promise<LogFile[]> {
  const byAttempt = new Map<string, LogFile>();
  for (const { path, bytes, changedMs } of await filesIn(directories, { recursive: true })) {
    const attempt = path.replace(/\.end\/\d+$/, '');
    const other = byAttempt.get(attempt) ?? { bytes: 0, changedMs: 0 };
    byAttempt.set(attempt, { path: attempt, bytes: bytes + other.bytes, changedMs: Math.max(changedMs, other.changedMs) });
  }
  return [...byAttempt.values()];
}

async function filesIn(directories: readonly string[], options: { recursive?: boolean } = {}): Promise<LogFile[]> {
  const paths = await Promise.all(
    directories.map(async (directory) => (await namesIn(directory, options)).map((name) => join(directory, name))),
  );
  return (await Promise.all(paths.flat().map(fileAt))).flat();
}

/** Returns an empty list for a directory, a link, or a file that was removed meanwhile. */
async function fileAt(path: string): Promise<LogFile[]> {
  const found = await lstat(path).catch(() => undefined);
  return found?.isFile() ? [{ path, bytes: found.size, changedMs: found.mtimeMs }] : [];
}

const namesIn = (directory: string, options: { recursive?: boolean } = {}): Promise<string[]> =>
  readdir(directory, options).catch(() => []);
