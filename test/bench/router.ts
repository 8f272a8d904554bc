import { type ChildProcess, fork, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { freePort } from '../../infra/setup/ports.ts';
import { runProgram } from '../../services/base/run-program.ts';
import type { BenchOptions, Row } from './main.ts';

/**
 * The router beside haproxy with one thread and a bare proxy in Node, in turns, in front of the same instance. Needs `haproxy` and `wrk` on PATH. Everything runs on one host, so
 * processor time per request says more than requests per second when there are few cores.
 *
 * To profile the router: NODE_OPTIONS=--perf-basic-prof perf record -a -g -- npm run bench -- router --quick; perf report --no-children
 */
const CONNECTIONS = 32;

interface Measured {
  perSecond: number;
  p99Ms: number;
  cpuUs: number;
}

export async function run({ quick, say, rounds = quick ? 3 : 9 }: BenchOptions): Promise<Row[]> {
  const directory = await mkdtemp(join(tmpdir(), 'feitian-bench-'));
  const [instance, router, haproxy, bare] = [await freePort(), await freePort(), await freePort(), await freePort()];
  const processes: ChildProcess[] = [];
  try {
    processes.push(await startPart('instance', instance));
    processes.push(await startPart('router', router, instance));
    processes.push(await startHaproxy(directory, haproxy, instance));
    processes.push(await startPart('bare', bare, instance));
    const at = (port: number, i: number) => ({ port, pid: processes[i]!.pid! });
    const peers = { router: at(router, 1), haproxy: at(haproxy, 2), bare: at(bare, 3) };
    const seconds = quick ? 2 : 5;
    for (const { port, pid } of Object.values(peers)) await measure(port, pid, seconds); // until the code is compiled
    const all: Record<keyof typeof peers, Measured[]> = { router: [], haproxy: [], bare: [] };
    for (let round = 0; round < rounds; round++)
      for (const name of ['router', 'haproxy', 'bare'] as const) {
        const measured = await measure(peers[name].port, peers[name].pid, seconds);
        all[name].push(measured);
        say(
          `${name}: ${Math.round(measured.perSecond)} requests/s, p99 ${measured.p99Ms} ms, ${Math.round(measured.cpuUs)} µs of processor time`,
        );
      }
    return [rowOf(all)];
  } finally {
    for (const process of processes) process.kill();
    await rm(directory, { recursive: true, force: true });
  }
}

function rowOf({ router, haproxy, bare }: Record<'router' | 'haproxy' | 'bare', Measured[]>): Row {
  const ratio = (of: (measured: Measured) => number): number => median(router.map((measured, round) => of(measured) / of(haproxy[round]!)));
  return {
    what: `answers of 1000 bytes to ${CONNECTIONS} connections: medians`,
    figures: {
      'router requests/s': median(router.map(({ perSecond }) => perSecond)),
      'haproxy requests/s': median(haproxy.map(({ perSecond }) => perSecond)),
      'requests/s, router to haproxy': ratio(({ perSecond }) => perSecond),
      'requests/s, bare proxy to haproxy': median(bare.map(({ perSecond }, round) => perSecond / haproxy[round]!.perSecond)),
      'p99, router to haproxy': ratio(({ p99Ms }) => p99Ms),
      'processor time, router to haproxy': ratio(({ cpuUs }) => cpuUs),
    },
  };
}

async function startPart(...[part, ...ports]: [string, ...number[]]): Promise<ChildProcess> {
  const child = fork(new URL('router-part.ts', import.meta.url), [part, ...ports.map(String)], { execArgv: ['--import', 'tsx'] });
  await once(child, 'message');
  return child;
}

async function startHaproxy(directory: string, port: number, instance: number): Promise<ChildProcess> {
  const file = join(directory, 'haproxy.cfg');
  const lines = [
    'global',
    'nbthread 1',
    'defaults',
    'mode http',
    'timeout connect 5s',
    'timeout client 60s',
    'timeout server 60s',
    'option forwardfor',
    'http-reuse always',
    'listen services',
    `bind 127.0.0.1:${port}`,
    `server instance 127.0.0.1:${instance}`,
  ];
  await writeFile(file, `${lines.join('\n')}\n`);
  const child = spawn('haproxy', ['-f', file, '-db'], { stdio: ['ignore', 'ignore', 'inherit'] });
  await once(child, 'spawn');
  const answers = (): Promise<boolean> =>
    fetch(`http://127.0.0.1:${port}/`).then(
      () => true,
      () => false,
    );
  while (!(await answers())) {
    if (child.exitCode !== null) throw new Error('haproxy has ended');
    await delay(20);
  }
  return child;
}

async function measure(port: number, pid: number, seconds: number): Promise<Measured> {
  const beforeUs = await cpuUsOf(pid);
  const wrk = ['-t1', `-c${CONNECTIONS}`, `-d${seconds}s`, '--latency', '-H', 'Host: hello.localhost', `http://127.0.0.1:${port}/`];
  const { stdout: text } = await runProgram('wrk', wrk, { timeoutMs: 60_000 });
  const cpuUs = (await cpuUsOf(pid)) - beforeUs;
  if (/Non-2xx|Socket errors/.test(text)) throw new Error(`requests failed:\n${text}`);
  const [, p99, unit] = /99%\s+([\d.]+)(us|ms|s)\b/.exec(text)!;
  const requests = Number(/(\d+) requests in/.exec(text)![1]);
  return {
    perSecond: Number(/Requests\/sec:\s+([\d.]+)/.exec(text)![1]),
    p99Ms: Number(p99) * { us: 0.001, ms: 1, s: 1_000 }[unit as 'us' | 'ms' | 's'],
    cpuUs: cpuUs / requests,
  };
}

/** Linux counts in hundredths of a second. */
async function cpuUsOf(pid: number): Promise<number> {
  const fields = (await readFile(`/proc/${pid}/stat`, 'latin1')).replace(/^.*\) /, '').split(' ');
  return (Number(fields[11]) + Number(fields[12])) * 10_000;
}

function median(values: readonly number[]): number {
  return [...values].sort((a, b) => a - b)[Math.floor(values.length / 2)]!;
}
