/** Notification recipients for `feitian events --notify` and `job notify`: parses the options, and updates Alertmanager's configuration. */
import { readFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { parse, stringify } from 'yaml';
import { messageOf } from '../../../services/base/errors.ts';
import { type Delivery, SMTPS_PORT } from '../../../services/shennong/jobs-contract.ts';
import { readClusterFile } from '../../connect/cluster.ts';
import { clusterLayoutOf } from '../../directory/layout.ts';
import { writePrivateFile } from '../../directory/private-file.ts';
import { findHostsCluster } from '../../operations/hosts-cluster.ts';
import {
  type AlertmanagerConfig,
  type AlertRecipients,
  NOTIFY_FILE,
  recipientProblem,
  withoutLogin,
  withRecipients,
} from '../../prometheus/notify.ts';
import { copySmtpPassword, withPasswordCopy } from '../../prometheus/smtp-password.ts';
import { sendTestMessages, type TestMessage } from '../../prometheus/test-message.ts';
import { findMonitoring, MONITORING_PROGRAMS } from '../../setup/monitoring.ts';
import { UsageError } from '../../terminal/action.ts';
import type { Verb } from '../shared/verb.ts';

export interface SmtpOptions {
  /** Such as `smtp://user@mail.example.org:587`. */
  smtp?: string | undefined;
  smtpPasswordFile?: string | undefined;
  smtpFrom?: string | undefined;
}

export const withSmtpOptions = (command: Verb): Verb =>
  command
    .option('--smtp <url>', 'the server for mail, such as smtp://user@mail.example.org:587, or smtps:// for port 465')
    .option('--smtp-password-file <file>', 'has the password of that user')
    .option('--smtp-from <address>', 'the sender (default: the user, if that is an address)');

/** One output line for each test message that was sent. Mail can still bounce, and Alertmanager before 0.28 doesn't report if it was accepted. */
export const acceptedLines = (sent: readonly Delivery[]): string[] =>
  sent
    .filter(({ error }) => error === undefined)
    .map(({ to }) => `test message to ${to}: ${to.startsWith('mailto:') ? 'sent; check that it has arrived' : 'accepted'}`);

export function assertAllSent({ sent }: { sent: readonly Delivery[] }): true {
  const failed = sent.filter(({ error }) => error !== undefined);
  if (failed.length > 0) throw new Error(failed.map(({ to, error }) => `the test message to ${to} failed: ${error}`).join('\n'));
  return true;
}

export function parseNotify(targets: readonly string[], { smtp, smtpPasswordFile, smtpFrom }: SmtpOptions): AlertRecipients {
  const to = targets.filter((target) => target !== 'none');
  const problem = to.map((target) => recipientProblem(target, smtp !== undefined)).find((each) => each !== undefined);
  if (problem !== undefined) throw new UsageError(problem);
  if (smtp === undefined) return { to };
  const from = smtpFrom === undefined ? {} : { from: smtpFrom };
  const password = smtpPasswordFile === undefined ? {} : { passwordFile: resolve(smtpPasswordFile) };
  return { to, smtp: { ...parseServer(smtp), ...password, ...from } };
}

function parseServer(smtp: string): { host: string; user?: string } {
  const url = URL.canParse(smtp) ? new URL(smtp) : undefined;
  const defaultPort = { 'smtp:': 25, 'smtps:': SMTPS_PORT }[url?.protocol ?? ''];
  if (!url || !defaultPort || url.hostname === '')
    throw new UsageError(`--smtp ${withoutLogin(smtp)} is not like smtp://user@mail.example.org:587`);
  if (url.password !== '') throw new UsageError('put the password into a file, and name it with --smtp-password-file');
  const port = Number(url.port || defaultPort);
  if (url.protocol === 'smtps:' && port !== SMTPS_PORT)
    throw new UsageError(`mail has TLS from the start only on port ${SMTPS_PORT}; for STARTTLS write smtp://`);
  return { host: `${url.hostname}:${port}`, ...(url.username === '' ? {} : { user: decodeURIComponent(url.username) }) };
}

/** Sets the recipients of alerts, now and for later starts of the cluster, and sends them a test message. */
export async function setNotify(dir: string, notify: AlertRecipients): Promise<TestMessage[]> {
  const hosts = await findHostsCluster(dir);
  if (hosts) return await (await import('./hosts-notify.ts')).setHostsNotify(dir, hosts, notify);
  const { alertmanager, name } = await readClusterFile(dir);
  if (!alertmanager) throw new Error('this cluster runs no Alertmanager; for one of your own, set up receivers in its alertmanager.yml');
  const directory = clusterLayoutOf(dir).dataOf('alertmanager');
  await copySmtpPassword(directory, notify).catch((error) => {
    throw new UsageError(`the password of the mail server can't be read: ${messageOf(error)}`);
  });
  const config = join(directory, 'alertmanager.yml');
  const before = await readFile(config, 'utf8');
  const recipients = withPasswordCopy(directory, notify);
  writePrivateFile(config, stringify(withRecipients(parse(before) as AlertmanagerConfig, recipients)));
  const reply = await fetch(`${alertmanager}/-/reload`, { method: 'POST' });
  if (!reply.ok) {
    writePrivateFile(config, before);
    throw new Error(`Alertmanager does not take this: ${(await reply.text()).trim()}`);
  }
  writePrivateFile(join(directory, NOTIFY_FILE), JSON.stringify(notify));
  if (notify.to.length === 0) return [];
  const program = await findMonitoring('alertmanager');
  if (!program)
    throw new Error(`this is stored, but no test message was sent: Alertmanager is ${MONITORING_PROGRAMS.alertmanager.howToGet}`);
  return await sendTestMessages(program.path, recipients, name, process.env);
}
