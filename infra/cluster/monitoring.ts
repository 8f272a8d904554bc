/** Starts and supervises Prometheus, Alertmanager and Grafana in a local cluster. One that is not on PATH or does not start is reported (`note`) and skipped. */

import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { hasCode, messageOf } from '../../services/base/errors.ts';
import { measureDisk } from '../../services/base/measure-disk.ts';
import { ensurePasswordFile } from '../directory/password-file.ts';
import { localAlertmanagerConfig, localPrometheusConfig } from '../prometheus/local.ts';
import { NOTIFY_FILE, readAlertRecipients } from '../prometheus/notify.ts';
import { grafanaSettings, type MonitoringProcess, monitoringSpec, prometheusFlags } from '../prometheus/processes.ts';
import { copySmtpPassword, keepSmtpPasswordCopied, withPasswordCopy } from '../prometheus/smtp-password.ts';
import { type FoundMonitoring, findMonitoring, grafanaServer, MONITORING_PROGRAMS, type MonitoringProgram } from '../setup/monitoring.ts';
import { replaceDefaultPassword } from './grafana-password.ts';
import { stablePort } from './stable-port.ts';
import type { StartContext } from './start-context.ts';

/** Addresses (`http://host:port`) of the programs that run. */
export type MonitoringUrls = { [Program in MonitoringProgram]?: string };

export interface MonitoringTargets {
  /** `host:port` of Shennong's HTTP interface. */
  shennong: string;
  /** Prometheus's URL, chosen early by `prepareMonitoringProgram`, because Shennong needs it before Prometheus starts. */
  prometheus: string;
  temporal: { namespace: string; ui?: string };
  /** Address of the pages, if the cluster has them. */
  pages?: string | undefined;
  env: Readonly<Record<string, string | undefined>>;
}

export async function startMonitoring(context: StartContext, targets: MonitoringTargets): Promise<MonitoringUrls> {
  const [prometheus, alertmanager, grafana] = await Promise.all([
    findOrReport('prometheus'),
    findOrReport('alertmanager'),
    findOrReport('grafana'),
  ]);
  const running: MonitoringUrls = {};
  if (alertmanager) await startOrReport('alertmanager', () => startAlertmanager(context, targets, alertmanager));
  if (prometheus) await startOrReport('prometheus', () => startPrometheus(context, targets, prometheus, running.alertmanager));
  if (grafana && running.prometheus) await startOrReport('grafana', () => startGrafana(context, targets, grafana, running.prometheus!));
  return running;

  async function startOrReport(what: MonitoringProgram, begin: () => Promise<string | undefined>): Promise<void> {
    try {
      const url = await begin();
      if (url) running[what] = url;
    } catch (error) {
      if (!hasCode(error, 'StartFailed')) throw error;
      await context.giveUp(what);
      context.note(what, `the cluster runs without it, because ${error.reason.split('\n')[0]}; see ${context.layout.logOf(what)}`);
    }
  }

  async function findOrReport(what: MonitoringProgram): Promise<FoundMonitoring | undefined> {
    const found = await findMonitoring(what, targets.env);
    if (!found) context.note(what, MONITORING_PROGRAMS[what].howToGet);
    return found;
  }
}

async function startAlertmanager(
  context: StartContext,
  { shennong, env }: MonitoringTargets,
  { path, version }: FoundMonitoring,
): Promise<string> {
  const { directory, port, url } = await prepareMonitoringProgram(context, 'alertmanager');
  const config = join(directory, 'alertmanager.yml');
  const recipients = await readAlertRecipients(join(directory, NOTIFY_FILE));
  if (recipients)
    await copySmtpPassword(directory, recipients).catch((error) =>
      context.note('alertmanager', `the password of the mail server can't be read: ${messageOf(error)}`),
    );
  keepSmtpPasswordCopied(directory);
  const notify = recipients && withPasswordCopy(directory, recipients);
  await writeFile(config, await localAlertmanagerConfig({ shennong, httpTokenFile: context.layout.httpTokenFile, notify }));
  const args = [`--config.file=${config}`, `--storage.path=${join(directory, 'data')}`, `--web.listen-address=127.0.0.1:${port}`];
  // A single instance needs no address for other Alertmanagers.
  args.push('--cluster.listen-address=', '--log.level=warn');
  await start(context, { role: 'alertmanager', command: path, args, env, url, version, ready: '/-/ready' });
  return url;
}

async function startPrometheus(
  context: StartContext,
  { shennong, prometheus: url, pages, env }: MonitoringTargets,
  { path, version }: FoundMonitoring,
  alertmanager: string | undefined,
): Promise<string> {
  const [directory, { port }] = [context.layout.dataOf('prometheus'), new URL(url)];
  const { RUNBOOKS, writeRules } = await import('../../dashboards/rules.ts');
  const config = join(directory, 'prometheus.yml');
  // In a cluster without pages, Prometheus serves the runbooks as text (`--web.user-assets`).
  const rules = await writeRules(join(directory, 'rules.yaml'), pages ? { pages } : { runbooks: `${url}/user` });
  const endpoints = {
    shennong,
    rules,
    httpTokenFile: context.layout.httpTokenFile,
    prometheus: new URL(url).host,
    ...(alertmanager ? { alertmanager: new URL(alertmanager).host } : {}),
  };
  await writeFile(config, await localPrometheusConfig(endpoints));
  const args = [`--config.file=${config}`, `--storage.tsdb.path=${join(directory, 'data')}`, `--web.listen-address=127.0.0.1:${port}`];
  args.push(...prometheusFlags(await measureDisk(directory)), `--web.user-assets=${fileURLToPath(RUNBOOKS)}`);
  await start(context, { role: 'prometheus', command: path, args, env, url, version, ready: '/-/ready' });
  return url;
}

async function startGrafana(
  context: StartContext,
  { temporal, pages, env }: MonitoringTargets,
  { path, version }: FoundMonitoring,
  prometheus: string,
): Promise<string | undefined> {
  const server = await grafanaServer(path, env);
  if (!server) {
    context.note(
      'grafana',
      `${path} exists, but its other files were not found: set GF_PATHS_HOME to the directory with conf/defaults.ini`,
    );
    return undefined;
  }
  const { directory, port, url } = await prepareMonitoringProgram(context, 'grafana');
  const { writeDashboards } = await import('../../dashboards/write.ts');
  const { namespace, ui } = temporal;
  await writeDashboards(directory, {
    prometheusUrl: prometheus,
    isDefault: true,
    temporalNamespace: namespace,
    pages,
    ...(ui ? { temporalUi: ui } : {}),
  });
  const passwordFile = join(context.layout.keys, 'grafana-password');
  const password = await ensurePasswordFile(passwordFile);
  const { command, args } = server;
  const settings = grafanaSettings(server, directory, port, passwordFile);
  if (!server.hasPrometheusPlugin) context.note('grafana', 'it lacks the plugin for Prometheus, and so downloads its default plugins');
  await start(context, { role: 'grafana', command, args, env: { ...env, ...settings }, url, version, ready: '/api/health' });
  const passwordNote = await replaceDefaultPassword(url, env.GF_SECURITY_ADMIN_USER || 'admin', password.trim()).catch(
    (error) => `the password of its administrator could not be checked: ${messageOf(error)}`,
  );
  if (passwordNote) context.note('grafana', passwordNote);
  return url;
}

async function start(
  { layout, step, start }: StartContext,
  { version, ...process }: MonitoringProcess & { version: string },
): Promise<void> {
  await step(
    process.role,
    () => start(monitoringSpec(layout, process)),
    () => `${process.url} (${version})`,
  );
}

export async function prepareMonitoringProgram({ layout, shape, ports }: StartContext, what: MonitoringProgram) {
  const directory = layout.dataOf(what);
  await mkdir(directory, { recursive: true, mode: 0o700 });
  const port = await stablePort(layout.portsFile, shape.ports, what, what);
  ports.add(port);
  return { directory, port, url: `http://127.0.0.1:${port}` };
}
