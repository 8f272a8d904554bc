import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, afterEach, describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { parseNotify } from '../../infra/cli/shennong/notify.ts';
import { localAlertmanagerConfig } from '../../infra/prometheus/local.ts';
import { type AlertRecipients, withRecipients } from '../../infra/prometheus/notify.ts';
import { copySmtpPassword, withPasswordCopy } from '../../infra/prometheus/smtp-password.ts';
import { sendTestMessages, type TestMessage } from '../../infra/prometheus/test-message.ts';
import { findMonitoring } from '../../infra/setup/monitoring.ts';
import { runProgram } from '../../services/base/run-program.ts';
import { certificateFor } from '../helpers/certificate.ts';
import { clearTestDirectories, newTestDirectory } from '../helpers/cluster-directories.ts';
import { withHttpProxy } from '../helpers/http-proxy.ts';
import { type MailServer, startMailServer } from '../helpers/mail-server.ts';
import { lacks } from '../helpers/requirements.ts';

const HOOK = 'https://example.org/hook?team=a&b';
const places = { shennong: '127.0.0.1:21000', httpTokenFile: '/cluster/keys/http-token' };
const alertmanager = await findMonitoring('alertmanager');

afterAll(clearTestDirectories);

test('alerts go to Shennong and, grouped, to people', async () => {
  const notify = parseNotify([HOOK, 'slack:https://hooks.example.org/x', 'mailto:ops@example.org'], { smtp: 'smtp://mail.example.org' });
  const { route, receivers } = parse(await localAlertmanagerConfig({ ...places, notify }));
  expect(route.routes.map(({ receiver }: { receiver: string }) => receiver)).toEqual(['shennong', 'people', 'people']);
  expect(receivers[1]).toMatchObject({
    webhook_configs: [{ url: HOOK }],
    slack_configs: [{ api_url: 'https://hooks.example.org/x' }],
    email_configs: [{ to: 'ops@example.org', from: 'feitian@mail.example.org', smarthost: 'mail.example.org:25', require_tls: false }],
  });
});

test.each([
  [['ops@example.org'], undefined, 'is neither a web address'],
  [['slack:#ops'], undefined, 'is neither a web address'],
  [['mailto:ops@example.org'], undefined, 'mail needs a server'],
  [['mailto:'], 'smtp://mail.example.org', 'has no mail address'],
  [['mailto:a@b.example'], 'mail.example.org', 'is not like smtp://'],
  [['mailto:a@b.example'], 'smtp://me:secret@mail.example.org', 'put the password into a file'],
  [['mailto:a@b.example'], 'smtps://me@mail.example.org:587', 'only on port 465'],
])('%j with %s is refused: it %s', (targets, smtp, problem) => {
  expect(() => parseNotify(targets, { smtp })).toThrow(problem);
});

test("a change of the recipients keeps Shennong's own routes", async () => {
  const notify = { to: ['https://example.org/hook'] };
  const without = parse(await localAlertmanagerConfig(places));
  const withPeople = withRecipients(without, notify);
  expect(without.route.routes).toMatchObject([{ group_interval: '30s' }]);
  expect(withPeople.route.routes?.[0]?.routes).toEqual(without.route.routes);
  expect(withRecipients(withPeople, notify)).toEqual(withPeople);
  expect(withRecipients(withPeople, undefined)).toEqual(without);
});

test.skipIf(lacks('amtool'))('Alertmanager takes the configuration', async () => {
  const directory = await newTestDirectory();
  const password = join(directory, 'password');
  await writeFile(password, 'secret');
  const to = [HOOK, 'slack:https://hooks.example.org/x', 'mailto:ops@example.org'];
  const notify = parseNotify(to, { smtp: 'smtp://me@mail.example.org:587', smtpPasswordFile: password, smtpFrom: 'feitian@example.org' });
  const file = join(directory, 'alertmanager.yml');
  await writeFile(file, await localAlertmanagerConfig({ ...places, notify }));
  await runProgram('amtool', ['check-config', file], { timeoutMs: 30_000 });
});

test('the password is copied without the newline at its end, again when it changes', async () => {
  const directory = await newTestDirectory();
  const smtpPasswordFile = join(directory, 'password');
  const notify = parseNotify(['mailto:ops@example.org'], { smtp: 'smtp://me@mail.example.org', smtpPasswordFile });
  const copy = withPasswordCopy(directory, notify).smtp!.passwordFile!;
  for (const password of ['secret', 'new secret']) {
    await writeFile(smtpPasswordFile, `${password}\n`);
    await copySmtpPassword(directory, notify);
    expect(await readFile(copy, 'utf8')).toBe(password);
  }
});

test.skipIf(lacks('amtool'))('Alertmanager calls webhooks and Slack through the proxy', () =>
  withHttpProxy('', async ({ requests }) => {
    const server = createServer((_, response) => response.end('ok')).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const hook = `http://hooks.test:${(server.address() as AddressInfo).port}/a`;
    const to = [hook, `slack:${hook}`];
    const sent = await sendTestMessages(alertmanager!.path, { to }, 'test', {}).finally(() => server.close());
    expect(sent).toEqual(to.map((each) => ({ to: each })));
    expect(requests).toEqual([`POST ${hook}`, `POST ${hook}`]);
  }),
);

describe.skipIf(lacks('amtool'))('a test message', () => {
  const closing: (() => Promise<unknown>)[] = [];
  afterEach(() => Promise.all(closing.splice(0).map((close) => close())));

  /** On Linux every address of 127.0.0.0/8 is this host, so tests that run at the same time can each have a port 465. */
  const address = process.platform === 'linux' ? `127.${[1, 2, 3].map(() => 1 + Math.floor(Math.random() * 250)).join('.')}` : '127.0.0.1';

  async function mailServer(options: Partial<Parameters<typeof startMailServer>[0]>): Promise<MailServer & { env: NodeJS.ProcessEnv }> {
    const certificate = await certificateFor(address);
    const trusted = join(await newTestDirectory(), 'trusted.pem');
    await writeFile(trusted, certificate.cert);
    const server = await startMailServer({ address, certificate, tls: 'command', user: 'me', password: 'secret', ...options });
    closing.push(server.close);
    return { ...server, env: { ...process.env, SSL_CERT_FILE: trusted } };
  }

  /** As `feitian events --notify` sends it. */
  async function send(
    to: string[],
    smtp: Parameters<typeof parseNotify>[1] & { password?: string },
    env = process.env,
  ): Promise<TestMessage[]> {
    const directory = await newTestDirectory();
    const smtpPasswordFile = join(directory, 'password');
    await writeFile(smtpPasswordFile, smtp.password ?? 'secret\n');
    const notify: AlertRecipients = parseNotify(to, { ...smtp, smtpPasswordFile });
    await copySmtpPassword(directory, notify);
    return await sendTestMessages(alertmanager!.path, withPasswordCopy(directory, notify), 'home', env);
  }

  test('arrives by mail on port 465', async ({ skip }) => {
    const server = await mailServer({ port: 465, tls: 'start' }).catch((error) => {
      if (error.code !== 'EACCES') throw error;
      lacks('the right to listen on port 465', false);
      return skip();
    });
    const to = 'mailto:ops@example.org';
    const smtp = `smtps://me@${address}`;
    expect(await send([to], { smtp, smtpFrom: 'feitian@example.org' }, server.env)).toEqual([{ to }]);
    expect(server.mails).toEqual([expect.stringMatching(/^MAIL FROM:<feitian@example.org>.*RCPT TO:<ops@example.org>.*TestMessage/s)]);
  });

  test('arrives by mail with STARTTLS, and says when the login fails', async () => {
    const server = await mailServer({});
    const to = 'mailto:ops@example.org';
    const smtp = `smtp://me@${address}:${server.port}`;
    expect(await send([to], { smtp }, server.env)).toEqual([{ to }]);
    expect(server.mails).toHaveLength(1);
    const refused = await send([to], { smtp, password: 'wrong' }, server.env);
    expect(refused).toEqual([{ to, error: expect.stringContaining('535 5.7.8 wrong password') }]);
    const unknown = await send([to], { smtp });
    expect(unknown).toEqual([{ to, error: expect.stringContaining('certificate') }]);
    expect(server.mails).toHaveLength(1);
  });

  test('arrives at webhooks and Slack, and says which of them refuse it', async () => {
    const got: string[] = [];
    const web: Server = createServer(async (request, response) => {
      if (request.method === 'POST') got.push(`${request.url} ${await text(request)}`);
      const status = { '/gone': 404, '/moved': 301 }[request.url!] ?? 200;
      response.writeHead(status, status === 301 ? { location: '/hook' } : {}).end(status === 404 ? 'no_service' : 'ok');
    });
    web.listen(0, '127.0.0.1');
    await once(web, 'listening');
    closing.push(async () => {
      web.closeAllConnections();
      web.close();
    });
    const url = `http://127.0.0.1:${(web.address() as AddressInfo).port}`;
    const to = [`${url}/hook`, `slack:${url}/slack`, `${url}/gone`, `slack:${url}/gone`, `${url}/moved`, 'http://127.0.0.1:1/'];
    expect(await send(to, {})).toEqual([
      { to: to[0] },
      { to: to[1] },
      { to: to[2], error: expect.stringContaining('404') },
      { to: to[3], error: expect.stringContaining('404') },
      { to: to[4], error: expect.stringContaining('301') },
      { to: to[5], error: expect.stringContaining('connection refused') },
    ]);
    expect(got.find((each) => each.startsWith('/hook'))).toContain('Test message of the cluster home');
    expect(got.find((each) => each.startsWith('/slack'))).toContain('Test message of the cluster home');
  });
});
