import { APP_DIRECTORY, type Cron } from '../contract.ts';
import { commandTask } from './command-task.ts';

export interface CurrentRelease {
  /** Path in Pangu of the app's current package. */
  package: string;
  variables: Readonly<Record<string, string>>;
}

/** The job document that runs an app's command once, in the unpacked package of the app's release. */
export function cronJob({ application, command, cluster, user }: Cron, { package: archive, variables }: CurrentRelease): object {
  const run = commandTask(['/bin/sh', `${APP_DIRECTORY}/run.sh`, ...command], `pangu://${cluster}${archive}`, variables);
  return { name: `cron-${application}`, user, tasks: { run } };
}
