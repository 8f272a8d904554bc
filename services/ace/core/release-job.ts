import { shellCommand } from './app-descriptor.ts';

export interface Release {
  app: string;
  version: string;
  /** The `release` command of the Procfile. */
  command: string;
  /** `pangu://` URL of the new version's package. */
  package: string;
  /** The app's current environment variables. */
  variables: Readonly<Record<string, string>>;
  user: string;
}

export const releaseId = ({ app, version }: Pick<Release, 'app' | 'version'>): string => `release-${app}-${version}`;

/** The job that prepares a new version before it gets requests, for example by migrating its database. */
export function releaseJob({ app, version, command, package: archive, variables, user }: Release): object {
  const environment = { ...variables, FEITIAN_APPLICATION: app, FEITIAN_VERSION: version };
  const assignments = Object.entries(environment).map(([name, value]) => `${name}=${value}`);
  return {
    name: `release-${app}`,
    user,
    tasks: {
      release: {
        // Nothing reads this job's stdout, so it is redirected to the log.
        run: { command: ['/usr/bin/env', ...assignments, '/bin/sh', '-c', 'exec "$@" >&2', 'sh', ...shellCommand(command)] },
        package: archive,
        instances: 1,
        // No retry: a failed command may have done half of its work.
        retry: { maxAttempts: 1 },
        backup: { enabled: false },
      },
    },
  };
}
