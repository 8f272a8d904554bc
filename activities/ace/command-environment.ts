import { APP_ROLE } from '../../services/ace/contract.ts';
import type { CommandEnvironment } from '../../services/ace/core/command-task.ts';
import type { Application, Descriptor } from '../../services/dayu/contract.ts';
import { appReference } from '../../services/secrets/contract.ts';

/** The newest variables and secrets of an app, for a job. As in its instances, a secret overrides a variable of the release. */
export function commandEnvironment({ application, configuration }: Application, descriptor: Descriptor): Required<CommandEnvironment> {
  // A job document may not set the variables of Feitian.
  const names = Object.keys(configuration.secrets ?? {}).filter((name) => !name.startsWith('FEITIAN_'));
  const variables = Object.entries({ ...descriptor.roles[APP_ROLE]?.environment, ...configuration.values });
  return {
    variables: Object.fromEntries(variables.filter(([name]) => !names.includes(name))),
    secrets: Object.fromEntries(names.map((name) => [name, appReference(application, name)])),
  };
}
