import { type ChildProcess, spawn } from 'node:child_process';
import { appendFile, mkdir, mkdtemp, readFile, rm, stat, utimes, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { limitLogs } from '../../infra/supervisor/limit-logs.ts';
import { type ProcessRun, spawnProcessRun } from '../../infra/supervisor/process-run.ts';

const KIB = 1024;
let dir: string;
const runs: ProcessRun[] = [];
const watching: ChildProcess[] = [];

beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), 'feitian-logs-'));
});
afterEach(async () => {
  for (const child of watching.splice(0)) child.kill();
  for (const run of runs) run.signal('SIGKILL');
  await Promise.all(runs.splice(0).map(({ ended }) => ended));
  await rm(dir, { recursive: true });
});

/** `hours`: its age. */
async function log(path: string, bytes: number, hours = 0): Promise<string> {
  const file = join(dir, path);
  await mkdir(dirname(file), { recursive: true });
  await writeFile(file, 'x'.repeat(bytes));
  const time = new Date(Date.now() - hours * 3_600_000);
  await utimes(file, time, time);
  return file;
}
const bytesOf = async (path: string): Promise<number | undefined> => (await stat(join(dir, path)).catch(() => undefined))?.size;

test('a process goes on writing to a log that was too long, and `tail -F` goes on reading it', async () => {
  const file = join(dir, 'logs', 'talker.log');
  await mkdir(dirname(file));
  // Writes a line for each signal.
  const script =
    "let n = 0; process.on('SIGUSR2', () => console.log('line', ++n)); process.send({ kind: 'ready' }); setInterval(() => {}, 1000)";
  const run = await spawnProcessRun({
    role: 'talker',
    command: process.execPath,
    args: ['-e', script],
    env: { PATH: process.env.PATH },
    log: file,
    ready: 'message',
    stopSignal: 'SIGTERM',
    stopTier: 0,
  });
  runs.push(run);
  await run.ready;
  const tail = spawn('tail', ['-n', '+1', '-F', file]);
  watching.push(tail);
  let seen = '';
  tail.stdout.on('data', (bytes) => (seen += bytes));
  run.signal('SIGUSR2');
  await expect.poll(() => seen).toContain('line 1\n');
  await appendFile(file, `${'x'.repeat(20 * KIB)}the end\n`);
  await expect.poll(() => seen).toContain('the end\n');

  await limitLogs(dir, 10 * KIB);
  expect(await readFile(`${file}.1`, 'utf8')).toMatch(/^x+the end\n$/);
  expect(await bytesOf('logs/talker.log.1')).toBe(5 * KIB);
  run.signal('SIGUSR2');
  await expect.poll(() => seen).toContain('line 2\n');
  expect(await readFile(file, 'utf8')).toBe('line 2\n');
});

test('all logs together stay below the limit, and the newest stay longest', async () => {
  await log('logs/oss.log', 50 * KIB);
  await log('logs/launcher.log', 1 * KIB);
  await log('logs/launcher.log.1', 8 * KIB, 3);
  await log('nodes/node-1/tubo/services/web/logs/web.log', 50 * KIB);
  const attempt = 'nodes/node-1/tubo/logs/run/map';
  await log(`${attempt}/0.1.log`, 8 * KIB, 5);
  await log(`${attempt}/0.1.log.end/8192`, 8 * KIB, 4);
  await log(`${attempt}/1.1.log`, 8 * KIB, 1);
  await limitLogs(dir, 90 * KIB);
  // 15 KiB for each of three open logs, and 45 KiB for the rest.
  for (const cut of ['logs/oss.log', 'nodes/node-1/tubo/services/web/logs/web.log']) {
    expect(await bytesOf(cut)).toBe(0);
    expect(await bytesOf(`${cut}.1`)).toBe(15 * KIB);
  }
  expect(await bytesOf('logs/launcher.log')).toBe(KIB);
  expect(await bytesOf(`${attempt}/1.1.log`)).toBe(8 * KIB);
  expect(await bytesOf('logs/launcher.log.1')).toBeUndefined();
  expect(await bytesOf(`${attempt}/0.1.log.end/8192`)).toBeUndefined();
  // An empty log would mean that the attempt printed nothing.
  expect(await readFile(join(dir, attempt, '0.1.log'), 'utf8')).toBe(
    "[this log was removed, because the cluster's logs had reached their limit of 90 KiB]\n",
  );
});

test('logs within the limit are left alone', async () => {
  const all = ['logs/oss.log', 'logs/oss.log.1', 'nodes/node-1/tubo/logs/run/map/0.1.log'];
  for (const path of all) await log(path, 10 * KIB, 100);
  await limitLogs(dir, 40 * KIB);
  for (const path of all) expect(await bytesOf(path)).toBe(10 * KIB);
});
