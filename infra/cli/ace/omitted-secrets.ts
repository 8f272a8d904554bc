import type { Application } from '../../../services/dayu/contract.ts';

/**
 * The warning that a job does not get the app's secrets, or undefined if there are none. `job` starts the sentence, as in "the command runs".
 * Temporal stores job documents in plain text, and if jobs could decrypt secrets, so could anyone who can start a job.
 */
export function omittedSecretsWarning({ application, configuration }: Application, job: string): string | undefined {
  const names = Object.keys(configuration.secrets ?? {}).sort();
  if (names.length === 0) return undefined;
  return `${job} without the secrets of ${application}, which only its instances get: ${names.join(', ')}`;
}
