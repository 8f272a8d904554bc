import { shellCommand } from './app-descriptor.ts';
import { type CommandEnvironment, commandTask } from './command-task.ts';

export interface Release extends CommandEnvironment {
  app: string;
  version: string;
  /** The `release` command of the Procfile. */
  command: string;
  /** `pangu://` URL of the new version's package. */
  package: string;
  user: string;
}

export const releaseId = ({ app, version }: Pick<Release, 'app' | 'version'>): string => `release-${app}-${version}`;

/** The job that runs the Procfile's `release` command before a new version of an app gets requests, for example to migrate its database. */
export function releaseJob({ app, version, command, package: archive, variables, secrets = {}, user }: Release): object {
  const environment = { variables: { ...variables, FEITIAN_APPLICATION: app, FEITIAN_VERSION: version }, secrets };
  return { name: `release-${app}`, user, tasks: { release: commandTask(shellCommand(command), archive, environment) } };
}
