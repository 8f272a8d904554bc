/** Adapts prometheus.yml and alertmanager.yml of this folder to a local cluster, at each of its starts. */
import { readFile } from 'node:fs/promises';
import { parse, stringify } from 'yaml';
import { type AlertmanagerConfig, type AlertRecipients, withRecipients } from './notify.ts';

/** The addresses (`host:port`) and files that a local cluster puts into the configuration of Prometheus and Alertmanager. */
export interface LocalEndpoints {
  shennong: string;
  rules: string;
  /** File with the token for requests to Shennong and to all scraped processes. */
  httpTokenFile: string;
  alertmanager?: string;
  /** Prometheus's own address. */
  prometheus: string;
}

/** Refers to the token's file, which is read for each request, so the configuration contains no secret. */
interface Authorization {
  type: string;
  credentials_file: string;
}

/** The type is set explicitly, because Prometheus 2.42 has no default for it in service discovery. */
const bearerOf = (file: string): Authorization => ({ type: 'Bearer', credentials_file: file });

interface PrometheusConfig {
  rule_files: string[];
  alerting?: { alertmanagers: { static_configs: StaticConfig[] }[] };
  scrape_configs: {
    authorization?: Authorization;
    http_sd_configs?: { url: string; authorization?: Authorization }[];
    static_configs?: StaticConfig[];
  }[];
}

/** Only Alertmanager has a fixed address. All other targets come from service discovery. */
interface StaticConfig {
  targets: string[];
}

/** Prometheus scrapes itself only for its start time, which the alert NuwaWithoutLeader needs. */
const ownScrapeOf = (address: string) => ({
  job_name: 'host-prometheus',
  static_configs: [{ targets: [address] }],
  metric_relabel_configs: [{ source_labels: ['__name__'], regex: 'process_start_time_seconds', action: 'keep' }],
});

export async function localPrometheusConfig(endpoints: LocalEndpoints): Promise<string> {
  const config = await adaptedPrometheusConfig(endpoints);
  return stringify({ ...config, scrape_configs: [...config.scrape_configs, ownScrapeOf(endpoints.prometheus)] });
}

async function adaptedPrometheusConfig({ shennong, rules, httpTokenFile, alertmanager }: LocalEndpoints): Promise<PrometheusConfig> {
  const config = (await read('prometheus.yml')) as PrometheusConfig;
  config.rule_files = [rules];
  if (alertmanager) config.alerting = { alertmanagers: [{ static_configs: [{ targets: [alertmanager] }] }] };
  else delete config.alerting;
  if (!alertmanager) config.scrape_configs = config.scrape_configs.filter(({ static_configs }) => !static_configs);
  for (const scrape of config.scrape_configs) {
    for (const fixed of scrape.static_configs ?? []) fixed.targets = [alertmanager!];
    if (!scrape.http_sd_configs) continue;
    scrape.authorization = bearerOf(httpTokenFile);
    for (const found of scrape.http_sd_configs)
      Object.assign(found, { url: `http://${shennong}${new URL(found.url).pathname}`, authorization: bearerOf(httpTokenFile) });
  }
  return config;
}

/** For a control host. Alertmanagers and Temporal servers are listed in files, which Prometheus reads again when they change. */
export async function hostPrometheusConfig(
  endpoints: Omit<LocalEndpoints, 'alertmanager'>,
  targetFiles: Record<'alertmanager' | 'temporal', string>,
): Promise<string> {
  const config = await adaptedPrometheusConfig(endpoints);
  const from = (file: string) => ({ file_sd_configs: [{ files: [file], refresh_interval: '30s' }] });
  return stringify({
    ...config,
    alerting: { alertmanagers: [{ ...from(targetFiles.alertmanager), timeout: '3s' }] },
    scrape_configs: [
      ...config.scrape_configs.map((scrape) => ({ ...scrape, ...from(targetFiles.temporal) })),
      ownScrapeOf(endpoints.prometheus),
      { job_name: 'alertmanager', ...from(targetFiles.alertmanager) },
    ],
  });
}

/** For a control host. It has no webhook to Shennong, which polls instead. */
export async function hostAlertmanagerConfig(notify: AlertRecipients | undefined): Promise<string> {
  const config = (await read('alertmanager.yml')) as AlertmanagerConfig;
  return stringify(withRecipients({ ...config, receivers: config.receivers.map(({ name }) => ({ name })) }, notify));
}

interface ShennongReceiver {
  webhook_configs: { url: string; http_config?: { authorization: Authorization } }[];
}

export async function localAlertmanagerConfig({
  shennong,
  httpTokenFile,
  notify,
}: Pick<LocalEndpoints, 'shennong' | 'httpTokenFile'> & { notify?: AlertRecipients | undefined }): Promise<string> {
  const config = (await read('alertmanager.yml')) as AlertmanagerConfig;
  for (const { webhook_configs } of config.receivers as unknown as ShennongReceiver[])
    for (const hook of webhook_configs)
      Object.assign(hook, {
        url: `http://${shennong}${new URL(hook.url).pathname}`,
        http_config: { authorization: bearerOf(httpTokenFile) },
      });
  return stringify(withRecipients(config, notify));
}

async function read(name: string): Promise<object> {
  return parse(await readFile(new URL(name, import.meta.url), 'utf8')) as object;
}
