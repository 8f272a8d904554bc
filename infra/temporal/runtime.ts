import { DefaultLogger, Runtime } from '@temporalio/worker';
import { messageOf } from '../../services/base/errors.ts';
import type { Logger } from '../../services/base/log.ts';
import { addForeignMetrics } from '../../services/shennong/endpoint/foreign.ts';
import { freePort } from '../setup/ports.ts';

const LEVELS = { TRACE: 'trace', DEBUG: 'debug', INFO: 'info', WARN: 'warn', ERROR: 'error' } as const;
/** Another process may take a port between our check that it is free and its use by the SDK, so try several times. */
const TRIES_MAX = 5;
const READ_MS_MAX = 2_000;

let prepared: Promise<void> | undefined;

/**
 * Connects the Temporal SDK to this process's log and metrics: log lines of the SDK, workflows and activities go to our log, and metrics of the
 * SDK and of workflows appear with ours. Must run before the first connection. Runs once per process, whatever its roles.
 */
export function prepareRuntime(log: Logger): Promise<void> {
  return (prepared ??= prepare(log));
}

async function prepare(log: Logger): Promise<void> {
  const logger = new DefaultLogger('INFO', ({ level, message, meta }) => {
    // Demotes info messages to debug, because they are about the progress of workflows, which Temporal shows itself.
    log[level === 'INFO' ? 'debug' : LEVELS[level]]({ ...meta }, message);
  });
  for (let tries = 1; tries <= TRIES_MAX; tries++) {
    try {
      // The SDK does not report which port it got, so give it one.
      const bindAddress = `127.0.0.1:${await freePort()}`;
      // The SDK's option to add suffixes stays off, because a counter named feitian_…_total would become feitian_…_total_total.
      const metrics = { prometheus: { bindAddress, useSecondsForDurations: true }, attachServiceName: false };
      Runtime.install({ logger, telemetryOptions: { metrics } });
      addForeignMetrics(() => textOf(`http://${bindAddress}/metrics`));
      return;
    } catch (error) {
      log.warn({ tries, error: messageOf(error) }, 'temporal.metrics-unserved');
    }
  }
  Runtime.install({ logger });
}

async function textOf(url: string): Promise<string> {
  const answer = await fetch(url, { signal: AbortSignal.timeout(READ_MS_MAX) });
  return await answer.text();
}
