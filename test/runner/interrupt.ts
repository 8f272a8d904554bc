/** Ends all that a run has started when it is interrupted. That includes detached clusters, which a terminal's Ctrl-C does not reach. */
import { spawnSync } from 'node:child_process';
import { constants } from 'node:os';
import { sendSignal } from '../../services/base/process.ts';

/** Processes inherit this variable. A cluster would drop one that begins with FEITIAN. */
const MARK = `TEST_RUN_${process.pid}_${Date.now()}`;
/** Most clusters and hosts notice the death of their test, and remove their networks and firewall rules in this time. */
const GRACE_MS = 10_000;
const POLL_MS = 200;

export function endAllOnInterrupt(): void {
  process.env[MARK] = '1';
  // The handler is synchronous, because Vitest's own would exit meanwhile.
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
    process.on(signal, () => {
      console.error('Interrupted. Ending the processes of the tests; `--continue` goes on from here.');
      endAll();
      process.exit(128 + constants.signals[signal]);
    });
}

function endAll(): void {
  const untilMs = performance.now() + GRACE_MS;
  for (let left = startedProcesses([]); left.length > 0 && performance.now() < untilMs + GRACE_MS; left = startedProcesses(left)) {
    for (const { pid, parent } of left) if (parent === process.pid || performance.now() > untilMs) sendSignal(pid, 'SIGKILL');
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, POLL_MS);
  }
}

interface Process {
  pid: number;
  parent: number;
}

/** The living processes that have the mark or are `known`, with their descendants. Containers have an environment of their own. */
function startedProcesses(known: readonly Process[]): Process[] {
  const ps = spawnSync('ps', ['axeww', '-o', 'pid=,ppid=,stat=,command='], { encoding: 'latin1', maxBuffer: 1 << 28 });
  const all = [...(ps.stdout ?? '').matchAll(/^ *(\d+) +(\d+) +[^Z ].*$/gm)]
    .map(([line, pid, parent]) => ({ pid: Number(pid), parent: Number(parent), isMarked: line.includes(MARK) }))
    .filter(({ pid }) => pid !== ps.pid);
  const found = new Set(
    all.filter(({ pid, parent, isMarked }) => isMarked || parent === process.pid || known.some((each) => each.pid === pid)),
  );
  for (const { pid } of found) for (const each of all) if (each.parent === pid) found.add(each);
  return [...found];
}
