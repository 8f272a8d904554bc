import { BackupError } from './errors.ts';

/** Splits the name of a file in a backup store at its slashes. Rejects names that could lead outside the store. Errors: BadStore. */
export function partsOfName(name: string): string[] {
  const parts = name.split('/');
  if (parts.some((part) => part === '' || part === '.' || part === '..')) throw badName(name);
  return parts;
}

export const badName = (name: string): BackupError =>
  new BackupError('BadStore', `${JSON.stringify(name)} is not a valid name for a stored file`);
