import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { messageOf } from '../../../services/base/errors.ts';
import { withClusterConnection } from '../../connect/cluster.ts';
import { storeAlertRecipients } from '../../hosts/alert-recipients.ts';
import { type HostsCluster, readClusterReport } from '../../operations/hosts-cluster.ts';
import { type AlertRecipients, withoutLogin } from '../../prometheus/notify.ts';
import { copySmtpPassword, withPasswordCopy } from '../../prometheus/smtp-password.ts';
import { sendTestMessages, type TestMessage } from '../../prometheus/test-message.ts';
import { findMonitoring } from '../../setup/monitoring.ts';
import { say, UsageError } from '../../terminal/action.ts';

/** `feitian events --notify` in a cluster of hosts. The recipients are stored only if all test messages were sent, so every Alertmanager accepts them. */
export async function setHostsNotify(dir: string, cluster: HostsCluster, notify: AlertRecipients): Promise<TestMessage[]> {
  const sent = notify.to.length === 0 ? [] : await tryRecipients(cluster, notify);
  if (sent.some(({ error }) => error !== undefined)) throw new Error(describeFailures(sent));
  await withClusterConnection(dir, ({ nuwa }) => storeAlertRecipients(nuwa, notify));
  return sent;
}

const describeFailures = (sent: readonly TestMessage[]): string =>
  [
    ...sent.flatMap(({ to, error }) => (error === undefined ? [] : `the test message to ${withoutLogin(to)} failed: ${error}`)),
    'the recipients are unchanged',
  ].join('\n');

async function tryRecipients(cluster: HostsCluster, notify: AlertRecipients): Promise<TestMessage[]> {
  const { hosts } = await readClusterReport(cluster);
  const alerting = hosts.filter(({ status }) =>
    ['prometheus', 'alertmanager'].every((program) => status?.processes.some(({ name }) => name === program)),
  );
  const program = alerting.some(({ name }) => name === cluster.host?.member.name) && (await findMonitoring('alertmanager'));
  if (!program)
    throw new Error(
      'run this as the administrator on a control host that runs Prometheus and Alertmanager. To add them, install both there, then: systemctl restart feitian-host',
    );
  if (alerting.length === 1 && hosts.length > 1)
    say('only this host runs Prometheus and Alertmanager now, so nobody is notified if it fails');
  const directory = await mkdtemp(join(tmpdir(), 'feitian-notify-'));
  try {
    await copySmtpPassword(directory, notify).catch((error) => {
      throw new UsageError(`the password of the mail server can't be read: ${messageOf(error)}`);
    });
    return await sendTestMessages(program.path, withPasswordCopy(directory, notify), cluster.host!.cluster, process.env);
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}
