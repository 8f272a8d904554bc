/** The people and chats that get alerts (`feitian events --notify`). They become a receiver in Alertmanager's configuration, next to Shennong's. */
import { readFile } from 'node:fs/promises';
import { z } from 'zod';
import { ignoreErrno } from '../../services/base/errno.ts';
import { tryOr } from '../../services/base/errors.ts';
import { proxyFor } from '../../services/base/proxy-for.ts';
import { SMTPS_PORT } from '../../services/shennong/jobs-contract.ts';

export const notifySchema = z.object({
  /** Each is a web address, `slack:<webhook address>` or `mailto:<address>`. */
  to: z.array(z.string()),
  smtp: z
    .object({ host: z.string(), user: z.string().optional(), passwordFile: z.string().optional(), from: z.string().optional() })
    .optional(),
});
export type AlertRecipients = z.output<typeof notifySchema>;

/** File with the recipients. It is separate from Alertmanager's configuration, which each start of the cluster rewrites. */
export const NOTIFY_FILE = 'notify.json';

const RECEIVER_NAME = 'people';
/** Alerts that fire together are grouped into one message, which is repeated only while they keep firing. */
const ROUTE = { receiver: RECEIVER_NAME, group_by: ['alertname'], group_wait: '10s', group_interval: '1m', repeat_interval: '4h' };
/** One cause makes many jobs and tables late, but not in the same second. Only their alerts have the label `team`. */
const DATA_ROUTE = { ...ROUTE, matchers: ['team=~".+"'], group_wait: '30s', group_interval: '5m' };

/** More lines would exceed the size of a Slack message. */
const LINES_MAX = 50;
/** A message's text: a line for each alert, and what they have in common once. */
const summaries = (filter = ''): string =>
  [
    `{{ range $i, $alert := .Alerts }}{{ if lt $i ${LINES_MAX} }}{{ .Status }}: {{ .Annotations.summary ${filter} }}\n`,
    '{{ if not $.CommonAnnotations.description }}{{ .Annotations.description }}\n{{ end }}{{ end }}{{ end }}',
    `{{ if gt (len .Alerts) ${LINES_MAX} }}… in all, {{ len .Alerts.Firing }} firing and {{ len .Alerts.Resolved }} resolved\n{{ end }}`,
    '{{ with .CommonAnnotations.description }}{{ . }}\n{{ end }}',
  ].join('');
/** Slack would take a table's name such as `<!channel>` as markup. Mail is escaped by Alertmanager. */
const SLACK_ESCAPE = '| reReplaceAll "&" "&amp;" | reReplaceAll "<" "&lt;" | reReplaceAll ">" "&gt;"';
/** The runbook of the first alert, because each control host links to its own copy. */
const RUNBOOK = '(index .Alerts 0).Annotations.runbook_url';
/** Alertmanager's own mail has all labels and annotations of each alert, which makes megabytes for thousands of tables. */
const MAIL = [
  '{{ if le (len .Alerts) 10 }}{{ template "email.default.html" . }}',
  `{{ else }}<pre>${summaries()}</pre>{{ with ${RUNBOOK} }}<a href="{{ . }}">Runbook</a>{{ end }}{{ end }}`,
].join('');

interface Route {
  receiver?: string;
  routes?: Route[];
}

export interface AlertmanagerConfig {
  route: { receiver: string; routes?: Route[] };
  receivers: { name: string; [configs: string]: unknown }[];
}

/** @returns undefined if no recipients were configured */
export async function readAlertRecipients(file: string): Promise<AlertRecipients | undefined> {
  const text = await readFile(file, 'utf8').catch(ignoreErrno('ENOENT'));
  return text === undefined ? undefined : notifySchema.parse(JSON.parse(text));
}

/** Returns Alertmanager's configuration with its recipients replaced by those in `notify`. */
export function withRecipients(
  { route, receivers, ...others }: AlertmanagerConfig,
  notify: AlertRecipients | undefined,
): AlertmanagerConfig {
  const { routes: given, ...top } = route;
  const own = receivers.filter(({ name }) => name !== RECEIVER_NAME);
  const hasRecipients = own.length < receivers.length;
  // In a configuration with recipients, Shennong's routes are below the first route.
  const ownRoutes = (hasRecipients ? given?.[0]?.routes : given) ?? [];
  if (!notify || notify.to.length === 0) return { ...others, route: { ...top, routes: ownRoutes }, receivers: own };
  const routes = [{ receiver: top.receiver, continue: true, routes: ownRoutes }, DATA_ROUTE, ROUTE];
  return { ...others, route: { ...top, routes }, receivers: [...own, { name: RECEIVER_NAME, ...receiverConfigsOf(notify) }] };
}

/** The settings of an Alertmanager receiver that notifies all recipients. */
export function receiverConfigsOf({ to, smtp }: AlertRecipients): Record<string, object[]> {
  const configs: Record<string, object[]> = { webhook_configs: [], slack_configs: [], email_configs: [] };
  for (const target of to) {
    const url = new URL(target);
    if (url.protocol === 'slack:') configs.slack_configs!.push(slackConfig(target.slice('slack:'.length)));
    else if (url.protocol === 'mailto:') configs.email_configs!.push(mailConfig(decodeURIComponent(url.pathname), smtp!));
    else configs.webhook_configs!.push({ url: target, send_resolved: true, ...proxyConfig(target) });
  }
  return configs;
}

/** Alertmanager ignores the proxy variables, and has `proxy_from_environment` only from 0.26 on. */
function proxyConfig(url: string): object {
  // A malformed proxy would keep Alertmanager from starting.
  const proxy = tryOr(() => proxyFor(new URL(url)), undefined);
  return proxy === undefined ? {} : { http_config: { proxy_url: proxy } };
}

const slackConfig = (url: string): object => ({
  api_url: url,
  ...proxyConfig(url),
  send_resolved: true,
  title: '{{ .CommonLabels.alertname }}',
  text: `${summaries(SLACK_ESCAPE)}{{ with ${RUNBOOK} }}Runbook: {{ . }}{{ end }}`,
});

function mailConfig(to: string, { host, user, passwordFile, from }: NonNullable<AlertRecipients['smtp']>): object {
  const sender = from ?? (user?.includes('@') ? user : `feitian@${host.replace(/:\d+$/, '')}`);
  const login = user ? { auth_username: user, ...(passwordFile ? { auth_password_file: passwordFile } : {}) } : {};
  // `require_tls` means STARTTLS. On port 465 Alertmanager uses implicit TLS, and versions before 0.31 would then fail to find STARTTLS. Without a
  // login, a mail server on an internal network often has no TLS at all.
  const startTls = user !== undefined && !host.endsWith(`:${SMTPS_PORT}`);
  return { to, from: sender, smarthost: host, html: MAIL, send_resolved: true, ...login, require_tls: startTls };
}

/** @returns what is wrong with a recipient's address, if anything */
export function recipientProblem(target: string, hasSmtp: boolean): string | undefined {
  const isWeb = (text: string): boolean => URL.canParse(text) && /^https?:$/.test(new URL(text).protocol);
  if (target.startsWith('mailto:')) {
    if (!/^mailto:[^@\s]+@[^@\s]+$/.test(target)) return `${target} has no mail address`;
    return hasSmtp ? undefined : 'mail needs a server: --smtp smtp://user@mail.example.org:587';
  }
  if (isWeb(target.replace(/^slack:/, ''))) return undefined;
  const hint = target.includes('@') ? '; in a password, write "/" as %2F, "?" as %3F and "#" as %23' : '';
  return `${withoutLogin(target)} is neither a web address, nor slack:https://…, nor mailto:…${hint}`;
}

/** Redacts anything that could be a user name and password, even in a URL that can't be parsed. */
export function withoutLogin(target: string): string {
  if (target.startsWith('mailto:') || !/:.*@/s.test(target)) return target;
  const address = target.replace(/^slack:/, '');
  const url = URL.canParse(address) ? new URL(address) : undefined;
  if (url?.host && url.username === '' && url.password === '') return target;
  return target.replace(/^((?:slack:)?\w+:\/\/)?.*@/s, '$1…@');
}
