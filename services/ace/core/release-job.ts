import { shellCommand } from './app-descriptor.ts';
import { commandTask } from './command-task.ts';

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
  return { name: `release-${app}`, user, tasks: { release: commandTask(shellCommand(command), archive, environment) } };
}
