import { join, resolve } from 'node:path';

export interface ApplicationPaths {
  readonly root: string;
  readonly stateFile: string;
  readonly releases: string;
  readonly logs: string;
  /** Directory of the pid files. In the methods below, `role` may also be an instance's name, such as `web.2`. */
  readonly run: string;
  /** Parent directory of each instance's TMPDIR. */
  readonly temporary: string;
  /** The node's copy of the cluster's key for secrets. All applications share it. */
  readonly secretKeyFile: string;
  /** The encrypted secrets that the logs may contain. */
  readonly logSecretsFile: string;
  release(digest: string): string;
  log(role: string): string;
  /** Written by each process of the role before it executes the program. */
  pidFile(role: string): string;
  tmp(role: string): string;
  /** Parent directory of the role's volumes. They stay when the application is removed. */
  volumes(role: string): string;
}

/** The directory in which Dayu's agent keeps the files of all applications, below the data directory of the node's Tubo. */
export const servicesDirectory = (tuboDataDir: string): string => join(resolve(tuboDataDir), 'services');

export function applicationPaths(servicesDirectory: string, application: string): ApplicationPaths {
  const root = join(servicesDirectory, application);
  const releases = join(root, 'releases');
  const logs = join(root, 'logs');
  const run = join(root, 'run');
  const temporary = join(root, 'tmp');
  return {
    root,
    stateFile: join(root, 'state.json'),
    releases,
    logs,
    run,
    temporary,
    // Cannot collide with an application, whose name has no dot.
    secretKeyFile: join(servicesDirectory, '.keys', 'secrets'),
    logSecretsFile: join(root, 'log-secrets'),
    release: (digest) => join(releases, digest),
    log: (role) => join(logs, `${role}.log`),
    pidFile: (role) => join(run, `${role}.pid`),
    tmp: (role) => join(temporary, role),
    volumes: (role) => join(root, 'volumes', role),
  };
}
