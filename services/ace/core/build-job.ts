import { APP_DIRECTORY, BUILDS_DIRECTORY } from '../contract.ts';

export interface Build {
  cluster: string;
  app: string;
  version: string;
  /** Path in Pangu of the archive with the sources and the build script. */
  sources: string;
  /** The app's environment variables. Some frameworks inline them into the pages that they build. */
  variables: Readonly<Record<string, string>>;
  user: string;
}

/** The id of the job that builds an app's package. All builds of one version have the same id, so only one of them can run. */
export const buildId = ({ app, version }: Pick<Build, 'app' | 'version'>): string => `build-${app}-${version}`;

/** Pangu directory that holds the package after a successful build. */
export const builtDirectory = ({ app, version }: Pick<Build, 'app' | 'version'>): string => `${BUILDS_DIRECTORY}/${app}-${version}`;

export function buildJob(build: Build): object {
  const { cluster, app, sources, variables, user } = build;
  const assignments = Object.entries(variables).map(([name, value]) => `${name}=${value}`);
  return {
    name: `build-${app}`,
    user,
    tasks: {
      build: {
        run: { command: ['/usr/bin/env', ...assignments, '/bin/sh', `${APP_DIRECTORY}/build.sh`] },
        package: sources,
        instances: 1,
        // Bundlers such as that of Next.js need about 1 GB.
        resources: { cpu: 1, memoryMiB: 1024 },
        // A failed build would fail again. An interrupted one is retried regardless of this limit.
        retry: { maxAttempts: 1 },
        backup: { enabled: false },
      },
    },
    pipes: [
      {
        source: { accessPoint: 'build:output' },
        destination: { filePattern: `pangu://${cluster}${builtDirectory(build)}`, overwrite: true },
      },
    ],
  };
}
