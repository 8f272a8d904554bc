/**
 * Prometheus, Alertmanager and Grafana on a control host, as far as they are installed. Every Prometheus scrapes the whole cluster and sends its
 * alerts to every Alertmanager. The Alertmanagers agree on which of them notifies.
 */
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { measureDisk } from '../../services/base/measure-disk.ts';
import { PAGES_ROUTE } from '../../services/base/page-links.ts';
import { PORTS } from '../../services/hosts/contract.ts';
import { controlOf, type Host } from '../directory/host-file.ts';
import { ensurePasswordFile } from '../directory/password-file.ts';
import { writePrivateFile } from '../directory/private-file.ts';
import { hostAlertmanagerConfig, hostPrometheusConfig } from '../prometheus/local.ts';
import { type AlertRecipients, NOTIFY_FILE, readAlertRecipients } from '../prometheus/notify.ts';
import { grafanaSettings, type MonitoringProcess, monitoringSpec, prometheusFlags } from '../prometheus/processes.ts';
import { withPasswordCopy } from '../prometheus/smtp-password.ts';
import { findMonitoring, grafanaServer, type MonitoringProgram } from '../setup/monitoring.ts';
import type { ProcessSpec } from '../supervisor/process-run.ts';
import type { Environment } from '../temporal-config.ts';

/** Only the host's own Shennong is asked for targets, because Prometheus would keep the last list of a dead one for ever. */
const SHENNONG = `127.0.0.1:${PORTS.shennong}`;

export const shennongEnv = (): Record<string, string> => ({ FEITIAN_HTTP: SHENNONG });

export const prometheusDataOf = (layout: Host['layout']): string => join(layout.dataOf('prometheus'), 'data');

export const monitoringUrl = ({ address }: { address: string }, program: 'prometheus' | 'alertmanager'): string =>
  `http://${address}:${PORTS[program]}`;

const gateUrl = ({ address }: { address: string }): string => `https://${address}:${PORTS.gateUi}`;

/** Also writes the programs' configuration. Running programs follow a change of the control hosts without a restart. */
export async function monitoringSpecs(host: Host, env: Environment): Promise<ProcessSpec[]> {
  if (!host.monitoring || !controlOf(host)) return [];
  const find = async (program: MonitoringProgram): Promise<string | undefined> => {
    const found = await findMonitoring(program, env);
    if (found) await mkdir(host.layout.dataOf(program), { recursive: true, mode: 0o700 });
    return found?.path;
  };
  const [prometheus, alertmanager, grafana] = await Promise.all([find('prometheus'), find('alertmanager'), find('grafana')]);
  const processes = await Promise.all([
    alertmanager && alertmanagerProcess(host, alertmanager, env),
    prometheus && prometheusProcess(host, prometheus, env),
    prometheus && grafana && grafanaProcess(host, grafana, env),
  ]);
  return processes.flatMap((process) => (process ? monitoringSpec(host.layout, process) : []));
}

/** Without `given`, the recipients are those that Alertmanager has last accepted. @returns the path of the configuration */
export async function writeAlertmanagerConfig({ layout }: Host, given?: AlertRecipients): Promise<string> {
  const directory = layout.dataOf('alertmanager');
  // A damaged file must not keep the host from starting. The agent writes it again from Nuwa.
  const recipients = given ?? (await readAlertRecipients(join(directory, NOTIFY_FILE)).catch(() => undefined));
  const notify = recipients && withPasswordCopy(directory, recipients);
  const config = join(directory, 'alertmanager.yml');
  writePrivateFile(config, await hostAlertmanagerConfig(notify));
  return config;
}

async function alertmanagerProcess(host: Host, command: string, env: Environment): Promise<MonitoringProcess> {
  const { layout, member, control } = host;
  const args = [
    `--config.file=${await writeAlertmanagerConfig(host)}`,
    `--storage.path=${join(layout.dataOf('alertmanager'), 'data')}`,
    `--web.listen-address=${member.address}:${PORTS.alertmanager}`,
    `--cluster.listen-address=${member.address}:${PORTS.alertmanagerPeers}`,
    `--cluster.advertise-address=${member.address}:${PORTS.alertmanagerPeers}`,
    ...control.filter(({ name }) => name !== member.name).map(({ address }) => `--cluster.peer=${address}:${PORTS.alertmanagerPeers}`),
    '--log.level=warn',
  ];
  return { role: 'alertmanager', command, args, env, url: monitoringUrl(member, 'alertmanager'), ready: '/-/ready' };
}

async function prometheusProcess({ layout, member, control }: Host, command: string, env: Environment): Promise<MonitoringProcess> {
  const directory = layout.dataOf('prometheus');
  const writeTargets = (role: string, port: number): string => {
    const file = join(directory, `${role}-targets.json`);
    const groups = control.map(({ name, address }) => ({ targets: [`${address}:${port}`], labels: { role, node: name } }));
    writePrivateFile(file, JSON.stringify(groups));
    return file;
  };
  const { writeRules } = await import('../../dashboards/rules.ts');
  const rules = await writeRules(join(directory, 'rules.yaml'), { pages: `${gateUrl(member)}${PAGES_ROUTE}` });
  const endpoints = { shennong: SHENNONG, rules, httpTokenFile: layout.httpTokenFile, prometheus: `${member.address}:${PORTS.prometheus}` };
  const targets = {
    alertmanager: writeTargets('alertmanager', PORTS.alertmanager),
    temporal: writeTargets('temporal', PORTS.temporalMetrics),
  };
  const config = join(directory, 'prometheus.yml');
  writePrivateFile(config, await hostPrometheusConfig(endpoints, targets));
  const args = [
    `--config.file=${config}`,
    `--storage.tsdb.path=${prometheusDataOf(layout)}`,
    `--web.listen-address=${member.address}:${PORTS.prometheus}`,
    ...prometheusFlags(await measureDisk(directory)),
  ];
  return { role: 'prometheus', command, args, env, url: monitoringUrl(member, 'prometheus'), ready: '/-/ready' };
}

async function grafanaProcess({ layout, member }: Host, path: string, env: Environment): Promise<MonitoringProcess | undefined> {
  const server = await grafanaServer(path, env);
  if (!server) return undefined;
  const directory = layout.dataOf('grafana');
  const { writeDashboards } = await import('../../dashboards/write.ts');
  await writeDashboards(directory, {
    prometheusUrl: monitoringUrl(member, 'prometheus'),
    isDefault: true,
    temporalUi: gateUrl(member),
    pages: `${gateUrl(member)}${PAGES_ROUTE}`,
  });
  const passwordFile = join(layout.keys, 'grafana-password');
  await ensurePasswordFile(passwordFile);
  return {
    role: 'grafana',
    command: server.command,
    args: server.args,
    env: { ...env, ...grafanaSettings(server, directory, PORTS.grafana, passwordFile) },
    url: `http://127.0.0.1:${PORTS.grafana}`,
    ready: '/api/health',
  };
}
