/**
 * Sends a test notification to each recipient of alerts and reports the result. A temporary Alertmanager sends it, because our own client would trust
 * other certificates and log in differently. That Alertmanager has one receiver per address, and logs the outcome of each attempt.
 */
import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { setTimeout as delay } from 'node:timers/promises';
import { stringify } from 'yaml';
import { tryOr } from '../../services/base/errors.ts';
import { freePort } from '../setup/ports.ts';
import type { Environment } from '../temporal-config.ts';
import { type AlertRecipients, receiverConfigsOf } from './notify.ts';

/** Mail servers may delay their response to an unknown client by some seconds. */
const TIMEOUT_MS = 30_000;

export interface TestMessage {
  to: string;
  /** Why the delivery failed. */
  error?: string;
}

/** `program` is the path of Alertmanager, and `cluster` the name shown in the message. */
export async function sendTestMessages(
  program: string,
  notify: AlertRecipients,
  cluster: string,
  env: Environment,
): Promise<TestMessage[]> {
  const directory = await mkdtemp(join(tmpdir(), 'feitian-notify-'));
  const config = join(directory, 'alertmanager.yml');
  await writeFile(config, stringify(configFor(notify)), { mode: 0o600 });
  const address = `127.0.0.1:${await freePort()}`;
  const args = [`--config.file=${config}`, `--storage.path=${directory}`, `--web.listen-address=${address}`, '--cluster.listen-address='];
  const alertmanager = spawn(program, [...args, '--log.level=debug', '--log.format=json'], { env, stdio: ['ignore', 'ignore', 'pipe'] });
  const closed = once(alertmanager, 'close');
  const killTimer = setTimeout(() => alertmanager.kill('SIGKILL'), TIMEOUT_MS);
  const posting = new AbortController();
  try {
    void postAlert(address, cluster, posting.signal).catch(() => {});
    const outcomes = await readOutcomes(alertmanager, notify.to.length);
    return notify.to.map((to, i) => ({ to, ...(outcomes.get(receiverOf(i)) ?? { error: `no answer within ${TIMEOUT_MS / 1000} s` }) }));
  } finally {
    posting.abort();
    clearTimeout(killTimer);
    alertmanager.kill('SIGKILL');
    await closed;
    await rm(directory, { recursive: true, force: true });
  }
}

const receiverOf = (i: number): string => `person-${i}`;

function configFor({ to, ...others }: AlertRecipients): object {
  const receivers = to.map((each, i) => ({ name: receiverOf(i), ...withoutRedirects(receiverConfigsOf({ ...others, to: [each] })) }));
  const routes = receivers.map(({ name }) => ({ receiver: name, continue: true }));
  return { route: { receiver: receiverOf(0), group_wait: '0s', routes }, receivers };
}

/** Disables redirects, because a redirect usually turns the POST into a request without a body, whose response would look like success. */
function withoutRedirects(configs: Record<string, object[]>): Record<string, object[]> {
  const plain = (config: { http_config?: object }): object => ({
    ...config,
    http_config: { ...config.http_config, follow_redirects: false },
  });
  const { webhook_configs = [], slack_configs = [] } = configs;
  return { ...configs, webhook_configs: webhook_configs.map(plain), slack_configs: slack_configs.map(plain) };
}

/** Posts the test alert, retrying until Alertmanager has started. */
async function postAlert(address: string, cluster: string, signal: AbortSignal): Promise<void> {
  const annotations = {
    summary: `Test message of the cluster ${cluster}`,
    description: 'Alerts of this cluster will come here. Nothing is wrong.',
  };
  const body = JSON.stringify([{ labels: { alertname: 'TestMessage', severity: 'info' }, annotations }]);
  const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body, signal };
  while (!(await fetch(`http://${address}/api/v2/alerts`, request).catch(() => undefined))?.ok) await delay(50, undefined, { signal });
}

/** The outcome of the first attempt, by receiver. Throws with Alertmanager's last log line if it exits unexpectedly. */
async function readOutcomes(
  alertmanager: ChildProcessByStdio<null, null, Readable>,
  count: number,
): Promise<Map<string, { error?: string }>> {
  const outcomes = new Map<string, { error?: string }>();
  let last = '';
  for await (const line of createInterface({ input: alertmanager.stderr })) {
    last = line;
    const outcome = parseOutcome(line);
    if (outcome && !outcomes.has(outcome.receiver))
      outcomes.set(outcome.receiver, outcome.error === undefined ? {} : { error: outcome.error });
    if (outcomes.size === count) return outcomes;
  }
  if (!alertmanager.killed) throw new Error(`Alertmanager ended: ${last}`);
  return outcomes;
}

/** Parses the outcome of an attempt from a line of Alertmanager's log, if it has one. Versions 0.21 to 0.34 use the same wording. */
export function parseOutcome(line: string): { receiver: string; error?: string } | undefined {
  const { msg, receiver, err }: { msg?: string; receiver?: string; err?: string } = tryOr(() => JSON.parse(line), {});
  if (receiver && msg === 'Notify success') return { receiver };
  if (receiver && msg?.startsWith('Notify attempt failed') && err) return { receiver, error: err };
  // Attempts that Alertmanager does not repeat, such as `person-0/slack[0]: notify retry canceled due to …: unexpected status code 404`.
  const final = msg === 'Notify for alerts failed' ? /^([\w-]+)\/[^:]+: notify retry canceled[^:]*: (.*)$/s.exec(err ?? '') : undefined;
  return final ? { receiver: final[1]!, error: final[2]! } : undefined;
}
