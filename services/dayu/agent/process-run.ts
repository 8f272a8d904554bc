/**
 * One run of a service instance's process group, from start to end. It outlives the agent: its output goes directly to a file, and a restarted agent
 * finds it again. The process writes its own pid to a file before it executes the program, so it can be found even if the agent died between starting
 * the process and saving the instance's record.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { mkdir, readFile, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { isSameProcess, killProcessGroup, type ProcessIdentity, processStartTime, sendSignal } from '../../base/process.ts';
import { runningProcesses } from '../../base/running-processes.ts';
import { DayuError } from '../contract.ts';
import { instanceIdEntry } from './environment.ts';
import type { InstanceRecord } from './state-file.ts';

export interface ProcessRun extends ProcessIdentity {
  /**
   * Resolves with a description of the exit, once the whole process group is gone. If the main process exits by itself, the other processes are
   * killed. After SIGTERM they may finish first, as a server must whose parent shell exited at once.
   */
  readonly ended: Promise<string>;
  /** Sends a signal to the whole process group. */
  signal(signal: NodeJS.Signals): Promise<void>;
}

/** How to start a command in the directory, environment and sandbox of an instance. */
export interface ExecContext {
  command: readonly string[];
  cwd: string;
  env: Record<string, string>;
}

export interface ProcessRunSpec extends ExecContext {
  log: string;
  pidFile: string;
}

const WRITE_PID_THEN_EXEC = 'echo "$$" >"$1" && shift && exec "$@"';
/** An adopted process is not a child of this one, so there is no exit event and it must be polled. */
const POLL_MS = 200;

/** Starts the command in its own process group. Errors: StartFailed. */
export async function startProcessRun({ command, cwd, env, log, pidFile }: ProcessRunSpec): Promise<ProcessRun> {
  for (const file of [log, pidFile]) await mkdir(dirname(file), { recursive: true });
  await rm(pidFile, { force: true });
  const output = openSync(log, 'a', 0o600);
  let child: ChildProcess;
  try {
    const args = ['-c', WRITE_PID_THEN_EXEC, 'sh', pidFile, ...command];
    child = spawn('/bin/sh', args, { cwd, env, detached: true, stdio: ['ignore', output, output] });
  } finally {
    closeSync(output);
  }
  child.unref();
  const exit = new Promise<string>((resolve) => {
    child.once('error', (error) => resolve(`could not be started: ${error.message}`));
    child.once('exit', (code, signal) => resolve(signal ? `was ended by ${signal}` : `ended with exit code ${code}`));
  });
  const { pid } = child;
  if (pid === undefined) throw new DayuError('StartFailed', await exit);
  return processRunOf({ pid, startTime: (await processStartTime(pid)) ?? 'gone' }, exit);
}

/** The process of a record, if it is still running. */
export async function findProcessRun(record: InstanceRecord, pidFile: string): Promise<ProcessRun | undefined> {
  const identity = await findProcess(record, pidFile);
  return identity && processRunOf(identity, endOf(identity));
}

export async function findProcess(
  record: Pick<InstanceRecord, 'id' | 'pid' | 'startTime'>,
  pidFile: string,
): Promise<ProcessIdentity | undefined> {
  const { pid, startTime } = record;
  if (pid !== undefined && startTime !== undefined) return (await isSameProcess(pid, startTime)) ? { pid, startTime } : undefined;
  const writtenPid = Number((await readFile(pidFile, 'utf8').catch(() => '')).trim());
  const started = await processStartTime(writtenPid);
  if (started === undefined) return undefined;
  // The pid may have been reused, so check the instance id in the process's environment. Off Linux, trust the pid file: each start deletes the old
  // one.
  const environment = await readFile(`/proc/${writtenPid}/environ`, 'latin1').catch(() => undefined);
  if (process.platform === 'linux' && !environment?.includes(instanceIdEntry(record.id))) return undefined;
  return { pid: writtenPid, startTime: started };
}

function processRunOf(identity: ProcessIdentity, exit: Promise<string>): ProcessRun {
  const { pid, startTime } = identity;
  let mayFinish = false;
  const ended = exit.then(async (exitDescription) => {
    while (mayFinish && (await hasMembers(pid))) await delay(POLL_MS, undefined, { ref: false });
    await killProcessGroup(pid, startTime);
    return exitDescription;
  });
  return {
    ...identity,
    ended,
    async signal(signal) {
      mayFinish = signal === 'SIGTERM';
      await killProcessGroup(pid, startTime, signal);
    },
  };
}

/** Whether any process of the group is running. Zombies don't count, although they stay members until they are reaped. */
async function hasMembers(group: number): Promise<boolean> {
  if (!sendSignal(-group, 0)) return false;
  const members = (await runningProcesses()).filter((each) => each.group === group);
  return (await Promise.all(members.map(({ pid }) => processStartTime(pid)))).some((started) => started !== undefined);
}

async function endOf({ pid, startTime }: ProcessIdentity): Promise<string> {
  while (await isSameProcess(pid, startTime)) await delay(POLL_MS, undefined, { ref: false });
  return 'ended by itself';
}
