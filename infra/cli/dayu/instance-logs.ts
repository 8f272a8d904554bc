/** Reads and follows the logs of a service's instances through the nodes' agents, for `feitian dayu logs` and similar commands. */
import { setTimeout as delay } from 'node:timers/promises';
import type { Instance, LogMark } from '../../../services/dayu/agent-contract.ts';
import { instanceName, roleIn } from '../../../services/dayu/core/instances.ts';
import type { ClusterConnection } from '../../connect/cluster.ts';
import { dayuAgentOf, instancesOf, listInstanceLogs } from '../../connect/dayu.ts';
import { formatTime } from '../../terminal/units.ts';
import { startOfLastLines } from '../shared/tail.ts';

const READ_BYTES = 1 << 20;
const POLL_EVERY_MS = 500;

export interface InstanceFilter {
  application: string;
  role?: string | undefined;
  node?: string | undefined;
}

export { instanceName };

interface LogSource {
  node: string;
  instance: string;
}

/** The log of one instance, printed up to the offset `at`. Each of the `marks` says when, and by which releases, a byte range was written. */
interface FollowedLog {
  read(offset: number, length: number): Promise<{ bytes: Buffer; totalBytes: number; marks?: LogMark[] | undefined }>;
  at: number;
}

/**
 * Prints the last lines of a service's logs. With `follow`, keeps printing new lines, also from instances that start later. If no instance runs,
 * prints the logs of the last ones. Each line is prefixed with its instance, unless there is only one.
 */
export async function printLogs(
  connection: ClusterConnection,
  filter: InstanceFilter,
  {
    lines,
    follow,
    times = false,
    signal,
    print,
  }: { lines: number; follow: boolean; times?: boolean | undefined; signal: AbortSignal; print: (line: string) => void },
): Promise<void> {
  const known = new Map<string, FollowedLog>();
  for (let first = true; ; first = false) {
    const running = (await matchingInstances(connection, filter)).map((each) => ({ node: each.node, instance: instanceName(each) }));
    const sources = first && running.length === 0 ? await endedInstances(connection, filter) : running;
    const withNames = sources.length > 1 || follow;
    for (const source of sources) {
      const name = `${source.node} ${source.instance}`;
      let followed = known.get(name);
      if (!followed) {
        followed = await openLog(connection, filter.application, source, first ? lines : Number.POSITIVE_INFINITY, times);
        known.set(name, followed);
      }
      for (const line of await newLines(followed, !follow)) print(withNames ? `${name} | ${line}` : line);
    }
    if (!follow) return;
    await delay(POLL_EVERY_MS, undefined, { signal }).catch(() => {});
    if (signal.aborted) return;
  }
}

export async function matchingInstances(connection: ClusterConnection, filter: InstanceFilter): Promise<Instance[]> {
  const { instances } = await instancesOf(connection, filter.application);
  return instances.filter((each) => matchesFilter(filter, { node: each.node, instance: instanceName(each) }));
}

const matchesFilter = ({ role, node }: InstanceFilter, source: LogSource): boolean =>
  (node === undefined || source.node === node) && (role === undefined || source.instance === role || roleIn(source.instance) === role);

/** Instances that have ended but still have logs. */
async function endedInstances(connection: ClusterConnection, filter: InstanceFilter): Promise<LogSource[]> {
  const found = (await listInstanceLogs(connection, filter.application)).filter((each) => matchesFilter(filter, each));
  if (found.length > 0) return found;
  const unlessHidden = connection.team ? ", unless it is another team's" : '';
  throw new Error(`no instance of ${filter.application} is running there, and none has left a log${unlessHidden}; see: feitian dayu ps`);
}

async function openLog(
  connection: ClusterConnection,
  application: string,
  { node, instance }: LogSource,
  lines: number,
  withMarks: boolean,
): Promise<FollowedLog> {
  const agent = dayuAgentOf(connection, node);
  const log = { application, role: instance, withMarks };
  const read: FollowedLog['read'] = async (offset, length) => {
    const { body, attachment } = await agent.log({ ...log, offset, length });
    return { bytes: Buffer.from(attachment), ...body };
  };
  const { totalBytes } = await read(0, 1);
  return { read, at: await startOfLastLines({ read: async (offset, length) => (await read(offset, length)).bytes }, totalBytes, lines) };
}

/** Reads the new complete lines. With `isLast` there is no further read, so an unterminated last line is included. */
async function newLines(followed: FollowedLog, isLast: boolean): Promise<string[]> {
  const lines: string[] = [];
  for (;;) {
    const { bytes, totalBytes, marks } = await followed.read(followed.at, READ_BYTES);
    // The log was rotated.
    if (totalBytes < followed.at) {
      followed.at = 0;
      continue;
    }
    const isAll = followed.at + bytes.length >= totalBytes;
    const end = (isLast && isAll) || bytes.length === READ_BYTES ? bytes.length : bytes.lastIndexOf('\n') + 1;
    if (end === 0) return lines;
    lines.push(...linesOf(bytes.subarray(0, end), followed.at, marks));
    followed.at += end;
    if (isAll) return lines;
  }
}

/**
 * Splits `bytes` into lines. With `marks`, each line starts with the time and the release versions that wrote it, or `?`. Two versions share a log
 * while the old one drains.
 */
function linesOf(bytes: Buffer, offset: number, marks: readonly LogMark[] | undefined): string[] {
  const lines: string[] = [];
  for (let from = 0, next = 0; from < bytes.length; ) {
    const found = bytes.indexOf('\n', from);
    const to = found < 0 ? bytes.length : found;
    while (marks?.[next] && marks[next]!.end < offset + to) next++;
    const { atMs, versions = [] } = marks?.[next] ?? {};
    const prefix = marks ? `${atMs === undefined ? '?' : formatTime(atMs)} ${versions.join('|') || '?'} ` : '';
    lines.push(prefix + bytes.toString('utf8', from, to));
    from = to + 1;
  }
  return lines;
}
