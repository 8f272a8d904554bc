/** Backups for other subsystems: opens a store (a directory or object storage), and lists and manages the backup sets in it. */
import { resolve } from 'node:path';
import type { BackupStore } from './contract.ts';
import { DirectoryStore, directoryOf } from './directory-store.ts';
import { BackupError } from './errors.ts';
import { isS3, parseS3Address } from './s3-address.ts';
import { S3Store } from './s3-store.ts';

export { gunzipped, gzipped, readLines, storeLines } from './indexes.ts';
export { type LastBackup, readLastBackup, writeLastBackup } from './last-backup.ts';
export { PanguStore } from './pangu-store.ts';
export * from './sets.ts';
export { isWrongLocation } from './store-failure.ts';
export { readStored, storeFile } from './stored-files.ts';
export { BackupError, DirectoryStore, directoryOf };

/** Opens the store at an address. Errors: BadStore. */
export const openStore = (address: string): BackupStore =>
  isS3(address) ? new S3Store(parseS3Address(address)) : new DirectoryStore(directoryOf(address));

/** The address of a store nested in another store. */
export function addressBelow(address: string, name: string): string {
  if (!isS3(address)) return resolve(directoryOf(address), name);
  const url = new URL(address);
  url.pathname = `${url.pathname.replace(/\/+$/, '')}/${name}`;
  return url.href;
}

/** Makes a user's address absolute, because other processes have other working directories. Errors: BadStore. */
export function storeAddress(given: string): string {
  const [, scheme, rest] = /^([a-z][a-z0-9+.-]*):(.*)$/is.exec(given) ?? [];
  if (scheme === undefined) return resolve(given);
  const address = `${scheme.toLowerCase()}:${rest}`;
  if (isS3(address)) parseS3Address(address);
  else if (address.startsWith('file:')) directoryOf(address);
  else {
    const hint = 'use a directory, or object storage such as s3://BUCKET/PREFIX?endpoint=https://storage.example';
    throw new BackupError('BadStore', `cannot store backups at ${given}: ${hint}`);
  }
  return address;
}
