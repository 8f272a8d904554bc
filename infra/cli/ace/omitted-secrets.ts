import type { Application } from '../../../services/dayu/contract.ts';

/** The warning that a build does not get the app's secrets, or undefined if there are none. `job` starts the sentence, as in "building". */
export function omittedSecretsWarning({ application, configuration }: Application, job: string): string | undefined {
  const names = Object.keys(configuration.secrets ?? {}).sort();
  if (names.length === 0) return undefined;
  return `${job} without the secrets of ${application}: ${names.join(', ')}`;
}
