import { APP_DIRECTORY, type Cron } from '../contract.ts';

export interface CronFacts {
  /** Path in Pangu of the app's current package. */
  package: string;
  /** The app's current environment variables. */
  variables: Readonly<Record<string, string>>;
}

/** The job that runs a command of an app once, in the files of its release. */
export function cronJob({ application, command, cluster, user }: Cron, { package: archive, variables }: CronFacts): object {
  const assignments = Object.entries(variables).map(([name, value]) => `${name}=${value}`);
  return {
    name: `cron-${application}`,
    user,
    tasks: {
      run: {
        // Nothing reads this job's stdout, so it is redirected to the log.
        run: {
          command: [
            '/usr/bin/env',
            ...assignments,
            '/bin/sh',
            '-c',
            'exec "$@" >&2',
            'sh',
            '/bin/sh',
            `${APP_DIRECTORY}/run.sh`,
            ...command,
          ],
        },
        package: `pangu://${cluster}${archive}`,
        instances: 1,
        // No retry: a failed command may have done half of its work.
        retry: { maxAttempts: 1 },
        backup: { enabled: false },
      },
    },
  };
}
