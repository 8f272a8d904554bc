import { execFile } from 'node:child_process';
import { closeSync, openSync, readFileSync, readSync, statSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { constants } from 'node:os';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { promisify } from 'node:util';
import { tryOr } from './errors.ts';
import { memoryOfProcess, statFields } from './process.ts';

/** A process on this host, with its resource usage. */
export interface RunningProcess {
  readonly pid: number;
  /** Process group id. */
  readonly group: number;
  readonly uid: number;
  /** These two are known only on Linux. `handlesTerm`: it catches or ignores SIGTERM. */
  readonly parent?: number;
  readonly handlesTerm?: boolean;
  /** CPU time of the process and of its exited children. */
  readonly processorSeconds: number;
  /** Counts shared pages in full, so it is an upper bound of `memoryKiB`. */
  readonly residentKiB: number;
  /** Read on demand, because it is slower to get than all other fields. */
  memoryKiB(): Promise<number>;
}

export function runningProcesses(): Promise<RunningProcess[]> {
  return process.platform === 'linux' ? fromProc() : fromPs();
}

/** Linux reports CPU time in clock ticks, which are 1/100 s on every platform that runs Node. */
const TICKS_PER_SECOND = 100;

/** The number of processes that are read before other work gets its turn: a few milliseconds. */
const PROCESSES_PER_TURN = 100;
/** A line of `/proc/<pid>/stat` has a short name and 51 numbers. */
const statLine = Buffer.alloc(2_048);

/** Reads synchronously, since no disk is involved. `readFile` would cost five trips to the thread pool and a buffer of 64 KiB for each process. */
async function fromProc(): Promise<RunningProcess[]> {
  const pids = (await readdir('/proc')).filter((name) => /^\d+$/.test(name)).map(Number);
  const found: RunningProcess[] = [];
  for (const [index, pid] of pids.entries()) {
    if (index % PROCESSES_PER_TURN === 0) await nextTurn();
    found.push(...tryOr(() => [readProcess(pid)], [])); // The process may have exited.
  }
  return found;
}

let knownPageKiB: number | undefined;

/** Pages have up to 64 KiB on Arm, and Node has no call for their size. */
function pageKiB(): number {
  knownPageKiB ??= tryOr(() => Number(/^KernelPageSize:\s+(\d+)/m.exec(readFileSync('/proc/self/smaps', 'latin1'))![1]), 64);
  return knownPageKiB;
}

function readProcess(pid: number): RunningProcess {
  const { uid } = statSync(`/proc/${pid}`);
  const file = openSync(`/proc/${pid}/stat`, 'r');
  try {
    const fields = statFields(statLine.toString('latin1', 0, readSync(file, statLine)));
    // Fields 14 to 17: user and system time, of the process and of its children that have ended.
    const ticks = fields.slice(11, 15).reduce((sum, field) => sum + Number(field), 0);
    // Fields 33 and 34 have a bit for each ignored and each caught signal.
    const handlesTerm = ((Number(fields[30]) | Number(fields[31])) & (1 << (constants.signals.SIGTERM - 1))) !== 0;
    return {
      pid,
      group: Number(fields[2]),
      uid,
      parent: Number(fields[1]),
      handlesTerm,
      processorSeconds: ticks / TICKS_PER_SECOND,
      residentKiB: Number(fields[21]) * pageKiB(),
      memoryKiB: () => memoryOfProcess(pid),
    };
  } finally {
    closeSync(file);
  }
}

async function fromPs(): Promise<RunningProcess[]> {
  const { stdout } = await promisify(execFile)('ps', ['-axo', 'pid=,pgid=,uid=,rss=,time=']);
  return stdout.trim().split('\n').map(parsePsLine);
}

/** `time` is `[days-][hours:]minutes:seconds`. */
export function parsePsLine(line: string): RunningProcess {
  const [pid, group, uid, kib, time = ''] = line.trim().split(/\s+/);
  const [rest = '', days = '0'] = time.split('-').reverse();
  const seconds = rest.split(':').reduce((sum, part) => sum * 60 + Number(part), 0);
  return {
    pid: Number(pid),
    group: Number(group),
    uid: Number(uid),
    processorSeconds: Number(days) * 86_400 + seconds,
    residentKiB: Number(kib),
    memoryKiB: async () => Number(kib),
  };
}
