/** Finds Prometheus, Alertmanager and Grafana on PATH, or says how to get them. They are optional, so they are not downloaded. */
import { realpath } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { runProgram } from '../../services/base/run-program.ts';
import { exists } from '../exists.ts';
import type { Environment } from '../temporal-config.ts';
import { onPath } from './on-path.ts';

export type MonitoringProgram = 'prometheus' | 'alertmanager' | 'grafana';

interface ProgramInfo {
  /** Names of the program, which differ between the packages of its authors and of Debian. */
  names: readonly string[];
  /** Recognizes the output of `--version`. */
  versionPattern: RegExp;
  howToGet: string;
}

export const MONITORING_PROGRAMS: Readonly<Record<MonitoringProgram, ProgramInfo>> = {
  prometheus: {
    names: ['prometheus'],
    versionPattern: /^prometheus, version (\S+)/m,
    howToGet: 'not on PATH: apt install prometheus, brew install prometheus, or prometheus.io/download',
  },
  alertmanager: {
    names: ['alertmanager', 'prometheus-alertmanager'],
    versionPattern: /^alertmanager, version (\S+)/m,
    howToGet: 'not on PATH: apt install prometheus-alertmanager, or prometheus.io/download',
  },
  grafana: {
    names: ['grafana', 'grafana-server'],
    versionPattern: /^(?:grafana version|Version) (\S+)/im,
    howToGet:
      'not on PATH: brew install grafana, or grafana.com/grafana/download; or put the dashboards into yours: npx feitian dashboards --push URL',
  },
};

export interface FoundMonitoring {
  path: string;
  version: string;
}

/** The first of the program's candidates on PATH that runs and prints the expected version. */
export async function findMonitoring(program: MonitoringProgram, env: Environment = process.env): Promise<FoundMonitoring | undefined> {
  const { names, versionPattern: says } = MONITORING_PROGRAMS[program];
  for (const path of (await Promise.all(names.map((name) => onPath(name, env)))).flat()) {
    const output = await runProgram(path, ['--version'], { timeoutMs: 20_000 }).catch(() => ({ stdout: '', stderr: '' }));
    const version = says.exec(`${output.stdout}\n${output.stderr}`)?.[1];
    if (version) return { path, version };
  }
  return undefined;
}

export interface GrafanaServer {
  command: string;
  args: string[];
  /** From 13.2 on, Prometheus is a plugin, and packages keep it where only Grafana's own user may read. */
  hasPrometheusPlugin: boolean;
}

/** Undefined if Grafana's other files can't be found. */
export async function grafanaServer(path: string, env: Environment): Promise<GrafanaServer | undefined> {
  const home = await grafanaHome(path, env);
  if (!home) return undefined;
  const firstOf = async (...paths: string[]): Promise<string | undefined> => {
    for (const each of paths) if (await exists(join(home, each))) return join(home, each);
    return undefined;
  };
  // The program on PATH of a Debian or RPM package is a wrapper, which names a configuration that only root and the user grafana may read.
  const command = (await firstOf('bin/grafana', 'bin/grafana-server')) ?? path;
  return {
    command,
    args: [...(basename(command) === 'grafana' ? ['server'] : []), `--homepath=${home}`],
    hasPrometheusPlugin: (await firstOf('public/app/plugins/datasource/prometheus', 'data/plugins-bundled/prometheus')) !== undefined,
  };
}

/** Directory of Grafana's own files, such as its web pages: next to the program, or where packages install them. */
async function grafanaHome(path: string, env: Environment): Promise<string | undefined> {
  const installRoot = dirname(dirname(await realpath(path)));
  const candidates = [
    env.GF_PATHS_HOME,
    installRoot,
    join(installRoot, 'share', 'grafana'),
    join(dirname(dirname(path)), 'share', 'grafana'),
    '/usr/share/grafana',
  ];
  for (const home of candidates) {
    if (home && (await exists(join(home, 'conf', 'defaults.ini')))) return home;
  }
  return undefined;
}
