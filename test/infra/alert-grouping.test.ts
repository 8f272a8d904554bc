/** A real Alertmanager with the configuration of `feitian events --notify`, and bursts of alerts. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { hostAlertmanagerConfig } from '../../infra/prometheus/local.ts';
import { freePort } from '../../infra/setup/ports.ts';
import { startAlertReceiver } from '../helpers/alert-receiver.ts';
import { certificateFor } from '../helpers/certificate.ts';
import { clearTestDirectories, newTestDirectory } from '../helpers/cluster-directories.ts';
import { startMailServer } from '../helpers/mail-server.ts';
import { startMonitoringProgram } from '../helpers/monitoring-program.ts';
import { lacks } from '../helpers/requirements.ts';

afterAll(clearTestDirectories);

const RUNBOOK = 'https://gate.test/runbook.md';

const alertAbout = (alertname: string, name: string, i: number) => ({
  labels: { alertname, name, team: `team-${i % 3}` },
  annotations: { summary: `${name} is in trouble`, description: 'What it means.', runbook_url: RUNBOOK },
});

test.skipIf(lacks('amtool'))('60 jobs and 1,000 tables of three teams make one short message each', { timeout: 120_000 }, async () => {
  const directory = await newTestDirectory();
  const certificate = await certificateFor('127.0.0.1');
  const mail = await startMailServer({ address: '127.0.0.1', certificate, tls: 'command', user: 'me', password: 'secret' });
  const webhook = await startAlertReceiver();
  const slack = await startAlertReceiver<{ attachments: { title: string; text: string }[] }>();
  onTestFinished(async () => void (await Promise.all([mail.close(), webhook.close(), slack.close()])));
  const passwordFile = join(directory, 'password');
  const trusted = join(directory, 'trusted.pem');
  const config = join(directory, 'alertmanager.yml');
  await writeFile(passwordFile, 'secret');
  await writeFile(trusted, certificate.cert);
  const to = [webhook.url, `slack:${slack.url}`, 'mailto:ops@example.org'];
  const smtp = { host: `127.0.0.1:${mail.port}`, user: 'me', passwordFile, from: 'feitian@example.org' };
  await writeFile(config, await hostAlertmanagerConfig({ to, smtp }));
  const address = `127.0.0.1:${await freePort()}`;
  const args = [`--config.file=${config}`, `--storage.path=${directory}`, `--web.listen-address=${address}`, '--cluster.listen-address='];
  await startMonitoringProgram('alertmanager', args, { SSL_CERT_FILE: trusted });
  const headers = { 'content-type': 'application/json' };
  const post = async (alerts: object[]): Promise<number> =>
    (await fetch(`http://${address}/api/v2/alerts`, { method: 'POST', headers, body: JSON.stringify(alerts) })).status;

  const tables = Array.from({ length: 1_000 }, (_, i) => alertAbout('TableLate', `<table-${i}>`, i));
  await expect.poll(() => post(tables)).toBe(200);
  // The jobs fail one after another, for longer than other alerts wait for each other.
  for (let i = 0; i < 60; i++) {
    await post([alertAbout('JobFailing', `job-${i}`, i)]);
    await delay(250);
  }

  await expect.poll(() => [webhook.messages.length, slack.messages.length, mail.mails.length], { timeout: 60_000 }).toEqual([2, 2, 2]);
  expect(webhook.messages.map(({ alerts }) => alerts.length).sort()).toEqual([1_000, 60]);
  const [jobs] = slack.messages.flatMap(({ attachments }) => attachments).filter(({ title }) => title === 'JobFailing');
  expect(jobs?.text.split('\n')).toEqual([
    ...Array(50).fill(expect.stringMatching(/^firing: job-\d+ is in trouble$/)),
    '… in all, 60 firing and 0 resolved',
    'What it means.',
    `Runbook: ${RUNBOOK}`,
  ]);
  expect(JSON.stringify(slack.messages)).toContain('&lt;table-0&gt; is in trouble');
  const ofTables = mail.mails.find((each) => each.includes('TableLate'))?.replaceAll('=\n', '') ?? '';
  for (const part of ['&lt;table-0&gt; is in trouble', '1000 firing', RUNBOOK]) expect(ofTables).toContain(part);
  expect(ofTables.length).toBeLessThan(10_000);
});
