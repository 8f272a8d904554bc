import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { stripVTControlCharacters } from 'node:util';
import type { Command } from 'commander';
import { pause } from '../../../services/base/pause.ts';
import { clusterLayoutOf } from '../../cluster/layout.ts';
import { type LogLine, LogsReader } from '../../cluster/read-logs.ts';
import { hasHandWrittenClusterFile } from '../../cluster/written-by-hand.ts';
import { isRoleName, roleOf } from '../../roles/all.ts';
import { say, UsageError } from '../../terminal/action.ts';
import { untilInterrupted } from '../../terminal/interrupt.ts';
import { sanitizeLine } from '../../terminal/sanitize.ts';
import { formatTime } from '../../terminal/units.ts';
import { parseSince } from '../shared/since.ts';
import { type VerbOptions, verb } from '../shared/verb.ts';

type Options = VerbOptions & { since?: string; job?: string; follow?: boolean };

const POLL_EVERY_MS = 500;
const LEVELS: Readonly<Record<number, string>> = { 10: 'trace', 20: 'debug', 30: 'info', 40: 'warn', 50: 'error', 60: 'fatal' };

/** `feitian logs`: merges the log files of a local cluster's processes by time, and filters them by role, node or job. */
export function register(program: Command): void {
  verb(
    program,
    'logs [names...]',
    'print the logs of all processes of a local cluster by time, or of the roles and nodes that you name; also while it is down',
    'feitian logs --since 1h',
    'feitian logs worker node-2 -f',
    'feitian logs --job wordcount-1a2b3c',
  )
    .option('--since <time>', 'such as 10m, 10:30 or "2026-12-21 10:30" (default: 10m; with --job, all)')
    .option('--job <id>', 'only lines that name this job or other workflow; for what its programs wrote, see feitian job logs')
    .option('-f, --follow', 'keep printing')
    .answer((names: string[], options: Options) => untilInterrupted((signal) => printLogs(names, options, signal)));
}

async function printLogs(given: readonly string[], { dir, json, job, since, follow }: Options, signal: AbortSignal): Promise<void> {
  const { logs } = clusterLayoutOf(dir);
  if (hasHandWrittenClusterFile(dir))
    throw new Error("the logs of this cluster are on its hosts; under systemd, on each one: journalctl -u 'feitian-*' --since -10m");
  if (!existsSync(logs)) throw new Error(`there is no cluster in ${dir}`);
  const sinceMs = since === undefined && job !== undefined ? 0 : parseSince(since ?? '10m');
  const matchesName = (process: string, name: string): boolean => `-${process}-`.includes(`-${name}-`);
  const names = existsSync(clusterLayoutOf(dir).logOf('masters')) ? given.flatMap(withSharedLog) : given;
  const reader = new LogsReader(logs, (process) => names.length === 0 || names.some((name) => matchesName(process, name)));
  const all = await reader.processes();
  const unknown = given.find(
    (name) => !withSharedLog(name).some((each) => names.includes(each) && all.some((process) => matchesName(process, each))),
  );
  if (unknown !== undefined) throw new UsageError(`there is no log of ${unknown}; there are ${all.join(', ')}`);
  // Match the job id only as a whole word. A slash may follow it, as in the workflow ids of the job's tasks.
  const jobPattern = job === undefined ? undefined : new RegExp(`(?<![\\w.-])${job.replaceAll(/[^\w]/g, '\\$&')}(?![\\w-]|\\.\\w)`);
  let count = 0;
  do {
    for await (const line of reader.read(sinceMs)) {
      if (signal.aborted) return;
      if (jobPattern && !jobPattern.test(line.text)) continue;
      count++;
      if (!process.stdout.write(`${json ? JSON.stringify(line) : sanitizeLine(describe(line))}\n`)) await once(process.stdout, 'drain');
    }
    if (follow) await pause(POLL_EVERY_MS, signal);
  } while (follow && !signal.aborted);
  if (count === 0 && !follow)
    say(`no line${job === undefined ? '' : ` names ${job}`}${sinceMs > 0 ? ` since ${formatTime(sinceMs)}` : ''}`);
}

/** The logs that may hold a role's lines. With `feitian up --together`, roles share a process and its log, named `masters` or `node`. */
const withSharedLog = (name: string): string[] =>
  isRoleName(name) && name !== 'nuwa' && name !== 'zhongkui' ? [name, roleOf(name).needs.node ? 'node' : 'masters'] : [name];

function describe({ process, atMs, text }: LogLine): string {
  const head = `${formatTime(atMs)}.${String(atMs % 1_000).padStart(3, '0')} ${process.padEnd(18)}`;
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
