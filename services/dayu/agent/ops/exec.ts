import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { constants } from 'node:os';
import type { Readable } from 'node:stream';
import { sendSignal } from '../../../base/process.ts';
import type { ServiceHandlers } from '../../../kuafu/contract.ts';
import type { dayuAgentService } from '../../agent-contract.ts';
import { DayuError } from '../../contract.ts';
import type { ExecContext } from '../process-run.ts';

/** A command killed by a signal reports 128 plus the signal number, as in shells. */
const SIGNALLED = 128;

/** Runs a command in the directory and environment of an instance. The command is killed when the call ends. */
export function createExec(
  execContextOf: (application: string, instance: string, command: readonly string[]) => Promise<ExecContext>,
): ServiceHandlers<typeof dayuAgentService>['exec'] {
  return async ({ application, instance, command }, { signal, incoming, send }) => {
    const { command: wrapped, cwd, env } = await execContextOf(application, instance, command);
    const child = spawn(wrapped[0]!, wrapped.slice(1), { cwd, env, detached: true });
    const stop = (): void => void (child.pid && sendSignal(-child.pid, 'SIGKILL'));
    signal.addEventListener('abort', stop, { once: true });
    const started = once(child, 'spawn').catch((error: Error) => {
      throw new DayuError('StartFailed', `${command[0]} could not be started: ${error.message}`);
    });
    const closed = once(child, 'close') as Promise<[number | null, NodeJS.Signals | null]>;
    closed.catch(() => {}); // A spawn error is reported by `started`.
    await started;
    const forwardOutput = async (output: Readable, isError: boolean): Promise<void> => {
      for await (const chunk of output) await send({ isError }, chunk as Buffer);
    };
    const forwardInput = async (): Promise<void> => {
      child.stdin.on('error', () => {}); // the command closed its stdin
      for await (const { attachment } of incoming)
        if (!child.stdin.write(attachment)) await Promise.race([once(child.stdin, 'drain'), closed]);
      child.stdin.end();
    };
    forwardInput().catch(() => {}); // the caller disconnected; `signal` handles that
    try {
      await Promise.all([forwardOutput(child.stdout, false), forwardOutput(child.stderr, true)]);
      const [code, killedBy] = await closed;
      return { code: code ?? SIGNALLED + constants.signals[killedBy!] };
    } finally {
      stop();
      signal.removeEventListener('abort', stop);
    }
  };
}
