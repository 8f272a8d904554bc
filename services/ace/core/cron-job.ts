import { APP_DIRECTORY, type Cron } from '../contract.ts';
import { type CommandEnvironment, commandTask } from './command-task.ts';

export interface CurrentRelease extends CommandEnvironment {
  /** Path in Pangu of the app's current package. */
  package: string;
}

/** The job document that runs an app's command once, in the unpacked package of the app's release. */
export function cronJob({ application, command, cluster, user }: Cron, { package: archive, ...environment }: CurrentRelease): object {
  const run = commandTask(['/bin/sh', `${APP_DIRECTORY}/run.sh`, ...command], `pangu://${cluster}${archive}`, environment);
  return { name: `cron-${application}`, user, tasks: { run } };
}
