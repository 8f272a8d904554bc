export interface CommandEnvironment {
  variables: Readonly<Record<string, string>>;
  /** References to the secret store, by variable. */
  secrets?: Readonly<Record<string, string>>;
}

/** Builds the Fuxi task that runs an app's scheduled command or release command once, in the unpacked files of the package `archive`. */
export function commandTask(command: readonly string[], archive: string, { variables, secrets = {} }: CommandEnvironment): object {
  const assignments = Object.entries(variables).map(([name, value]) => `${name}=${value}`);
  return {
    // Nothing reads this job's stdout, so it is redirected to the log.
    run: { command: ['/usr/bin/env', ...assignments, '/bin/sh', '-c', 'exec "$@" >&2', 'sh', ...command] },
    package: archive,
    ...(Object.keys(secrets).length > 0 ? { secrets } : {}),
    instances: 1,
    // No retry: a failed command may have done half of its work.
    retry: { maxAttempts: 1 },
    backup: { enabled: false },
  };
}

/** The jobs of a team's app run in the team's quota group. */
export const inGroupOf = (team: string | undefined, job: object): object => (team ? { ...job, quotaGroup: team } : job);
