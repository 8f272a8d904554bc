import type { Application } from '../../../services/dayu/contract.ts';

/**
 * What to say when a job is made for an app that has secrets; undefined if it has none. Jobs don't get them: Temporal keeps the document of each job in plain text,
 * and values that any job could have decrypted would be safe from nobody who can start one.
 */
export function leftOutSecrets({ application, configuration }: Application, job: string): string | undefined {
  const names = Object.keys(configuration.secrets ?? {}).sort();
  if (names.length === 0) return undefined;
  return `${job} without the secrets of ${application}, which only its instances get: ${names.join(', ')}`;
}
