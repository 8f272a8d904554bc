import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { killLeftoverProcesses } from '../../../../services/fuxi/runner/isolation/end-leftovers.ts';
import { guardGroup, ownPids } from '../../../../services/fuxi/runner/isolation/guard.ts';

/** The leader of a process group, with a command that left a process. */
guardGroup();
const ends = async (commandPid: number, ranMs: number): Promise<string> => {
  const leftover = spawn('sleep', ['600']);
  const ended = once(leftover, 'exit');
  killLeftoverProcesses(commandPid, ranMs);
  return (await ended)[1];
};

// The command has a lower pid than this process, as after pids began again.
const old = await ends(1, 600_000);
// While a quick command ran, this process started a thread.
const command = spawn('true');
const thread = new Worker('setInterval(() => {}, 1_000)', { eval: true });
await Promise.all([once(command, 'exit'), once(thread, 'online')]);
const quick = await ends(command.pid!, 0);
for (const pid of ownPids) process.kill(pid, 0);
console.log(`left over: ${old}, ${quick}, own: ${ownPids.size} alive`);
process.exit(0);
