import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { stripVTControlCharacters } from 'node:util';
import type { Command } from 'commander';
import { pause } from '../../../services/base/pause.ts';
import { clusterLayoutOf } from '../../directory/layout.ts';
import { hasHandWrittenClusterFile } from '../../directory/written-by-hand.ts';
import { findHostsCluster } from '../../operations/hosts-cluster.ts';
import { isRoleName, roleOf } from '../../roles/all.ts';
import { jobPattern, type LogLine, LogsReader, matchesName } from '../../supervisor/read-logs.ts';
import { say, UsageError } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { untilInterrupted } from '../../terminal/interrupt.ts';
import { sanitizeLine } from '../../terminal/sanitize.ts';
import { formatTime } from '../../terminal/units.ts';
import { parseSince } from '../shared/since.ts';
import { verb } from '../shared/verb.ts';

type Options = VerbOptions & { since?: string; job?: string; follow?: boolean; host?: string };

const POLL_EVERY_MS = 500;
const LEVELS: Readonly<Record<number, string>> = { 10: 'trace', 20: 'debug', 30: 'info', 40: 'warn', 50: 'error', 60: 'fatal' };

/** `feitian logs`: merges the log files of a cluster's processes by time, and filters them by role, node, host or job. */
export function register(program: Command): void {
  verb(
    program,
    'logs [names...]',
    'print the logs of all processes of the cluster by time, or of the roles and nodes that you name; also while it is down. Exit code 1 if a host does not answer',
    'feitian logs --since 1h',
    'feitian logs worker node-2 -f',
    'feitian logs --job wordcount-1a2b3c',
  )
    .option('--since <time>', 'such as 10m, 10:30 or "2026-12-21 10:30" (default: 10m; with --job, all)')
    .option('--job <id>', 'only lines that name this job or other workflow; for what its programs wrote, see feitian job logs')
    .option('--host <names>', 'in a cluster of hosts: only these, separated by commas')
    .option('-f, --follow', 'keep printing')
    .answer((names: string[], options: Options) => untilInterrupted((signal) => printLogs(names, options, signal)));
}

async function printLogs(names: readonly string[], options: Options, signal: AbortSignal): Promise<void> {
  const { dir, json, job, since, follow, host } = options;
  const sinceMs = since === undefined && job !== undefined ? 0 : parseSince(since ?? '10m');
  let count = 0;
  const print = async (line: LogLine): Promise<void> => {
    count++;
    if (!process.stdout.write(`${json ? JSON.stringify(line) : sanitizeLine(describe(line))}\n`)) await once(process.stdout, 'drain');
  };
  const cluster = await findHostsCluster(dir);
  if (cluster) {
    const { printHostsLogs } = await import('./hosts-logs.ts');
    await printHostsLogs(
      cluster,
      { names, hosts: host?.split(',') ?? [], sinceMs, job, followMs: follow ? POLL_EVERY_MS : undefined, signal },
      print,
    );
  } else for await (const line of localLines(names, options, sinceMs, signal)) await print(line);
  if (count === 0 && !follow && !signal.aborted)
    say(`no line${job === undefined ? '' : ` names ${job}`}${sinceMs > 0 ? ` since ${formatTime(sinceMs)}` : ''}`);
}

async function* localLines(
  given: readonly string[],
  { dir, job, follow, host }: Options,
  sinceMs: number,
  signal: AbortSignal,
): AsyncGenerator<LogLine> {
  if (host !== undefined) throw new UsageError('--host is for a cluster that "feitian init" has made');
  const { logs } = clusterLayoutOf(dir);
  if (hasHandWrittenClusterFile(dir))
    throw new Error("the logs of this cluster are on its hosts; under systemd, on each one: journalctl -u 'feitian-*' --since -10m");
  if (!existsSync(logs)) throw new Error(`there is no cluster in ${dir}`);
  const names = existsSync(clusterLayoutOf(dir).logOf('masters')) ? given.flatMap(withSharedLog) : given;
  const reader = new LogsReader(logs, (process) => names.length === 0 || names.some((name) => matchesName(process, name)));
  const all = await reader.processes();
  const unknown = given.find(
    (name) => !withSharedLog(name).some((each) => names.includes(each) && all.some((process) => matchesName(process, each))),
  );
  if (unknown !== undefined) throw new UsageError(`there is no log of ${unknown}; there are ${all.join(', ')}`);
  const ofJob = job === undefined ? undefined : jobPattern(job);
  do {
    for await (const line of reader.read(sinceMs)) {
      if (signal.aborted) return;
      if (!ofJob || ofJob.test(line.text)) yield line;
    }
    if (follow) await pause(POLL_EVERY_MS, signal);
  } while (follow && !signal.aborted);
}

/** The logs that may hold a role's lines. With `feitian up --together`, roles share a process and its log, named `masters` or `node`. */
const withSharedLog = (name: string): string[] =>
  isRoleName(name) && !['nuwa', 'zhongkui', 'postgres', 'temporal'].includes(name)
    ? [name, roleOf(name).needs.node ? 'node' : 'masters']
    : [name];

function describe({ host, process, atMs, text }: LogLine): string {
  const head = `${formatTime(atMs)}.${String(atMs % 1_000).padStart(3, '0')} ${(host ? `${host} ${process}` : process).padEnd(18)}`;
  try {
    const { level, msg, time: _time, pid: _pid, ...fields } = JSON.parse(text);
    if (!LEVELS[level]) return `${head} ${text}`;
    const shown = Object.entries(fields).map(
      ([name, value]) => `${name}=${typeof value === 'string' && /^\S+$/.test(value) ? value : JSON.stringify(value)}`,
    );
    return [head, LEVELS[level], msg, ...shown].join(' ');
  } catch {
    return `${head} ${stripVTControlCharacters(text)}`; // not one of Feitian's JSON log lines
  }
}
