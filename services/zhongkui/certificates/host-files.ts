/**
 * Keeps a host's certificate and key in two files, and replaces both consistently.
 *
 * The certificate file contains the certificate followed by the trusted roots, so these always change together. Next to the key file there may be
 * `<keyFile>.next`, with the key for the next certificate. Readers use whichever of the two keys matches the certificate. So the only step that
 * changes the host's certificate is the replacement of the certificate file:
 *
 *   1. create `.next`, unless it exists     2. request a certificate for it     3. replace the certificate file     4. rename `.next` to the key file
 *
 * After a crash at any step, the files still contain a matching pair, and the renewal can continue with the next key. All processes of a host share
 * the files without a lock: if several renew at the same time, they use the same next key, and each of their certificates is valid.
 */

import { createPrivateKey } from 'node:crypto';
import { mkdir, readFile, rename, rm, rmdir } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { ignoreErrno } from '../../base/errno.ts';
import { succeeds, succeedsSync } from '../../base/errors.ts';
import { createFile, syncDirectory } from '../../base/replace-file.ts';
import { ZhongkuiError } from '../contract.ts';
import { assertPrivate, replaceFile } from './durable-file.ts';
import { newPrivateKeyPem, spkiOf } from './encodings.ts';
import { type HostCertificate, readHostCertificate } from './host-certificate.ts';

export interface HostFiles {
  readonly certificateFile: string;
  readonly keyFile: string;
}

/** Errors: KeyUnsafe, KeyMalformed, NoSuchKey (there is no certificate). */
export async function loadHostCertificate(files: HostFiles): Promise<HostCertificate> {
  const { certificateFile, keyFile } = files;
  // If a renewal completes between reading the two files, they do not match. Then read both again.
  for (let tries = 1; ; tries++) {
    const bundle = await readIfExists(certificateFile);
    if (bundle === undefined)
      throw new ZhongkuiError('NoSuchKey', `there is no certificate in ${certificateFile}: join with a token first`);
    const next = await readKeyIfExists(nextKeyPath(files));
    const key = await readKeyIfExists(keyFile);
    try {
      return readHostCertificate(
        bundle,
        [key, next].flatMap((pem) => pem ?? []),
      );
    } catch (error) {
      if (tries < 3) continue;
      const reason = error instanceof ZhongkuiError ? error.reason : String(error);
      throw new ZhongkuiError('KeyMalformed', `${certificateFile}: ${reason}`, { cause: error });
    }
  }
}

/** Creates the directory for the key. @returns a function that removes the created directories again if they are empty */
export async function makeKeyDirectory({ keyFile }: HostFiles): Promise<() => Promise<void>> {
  const directory = dirname(resolve(keyFile));
  const firstCreated = await mkdir(directory, { recursive: true, mode: 0o700 });
  return async () => {
    if (firstCreated === undefined) return;
    for (let at = directory; at.length >= firstCreated.length; at = dirname(at)) {
      // Stop at a directory that is not empty, because it is in use.
      if (!(await succeeds(rmdir(at)))) return;
    }
  };
}

/** The key for the next certificate, created if missing, so that all processes use the same one. `current` is the loaded certificate. */
export async function ensureNextKey(files: HostFiles, current?: HostCertificate): Promise<string> {
  await mkdir(dirname(files.keyFile), { recursive: true, mode: 0o700 });
  for (;;) {
    const pem = await readKeyIfExists(nextKeyPath(files));
    if (pem === undefined) {
      await createFile(nextKeyPath(files), newPrivateKeyPem());
      continue;
    }
    if (!isUsable(pem)) await rm(nextKeyPath(files), { force: true });
    else if (current !== undefined && sameKey(pem, current.keyPem)) await promoteNextKey(files);
    else return pem;
  }
}

/** Deletes a next key whose certificate was refused. Does nothing if another process has replaced it. */
export async function deleteNextKey(files: HostFiles, pem: string): Promise<void> {
  if ((await readIfExists(nextKeyPath(files))) === pem) await rm(nextKeyPath(files), { force: true });
}

export async function hasNextKey(files: HostFiles): Promise<boolean> {
  return (await readIfExists(nextKeyPath(files))) !== undefined;
}

/** Installs a new certificate together with its key, which must be the next key. */
export async function installCertificate(
  files: HostFiles,
  { certificate, roots, keyPem }: Pick<HostCertificate, 'certificate' | 'roots' | 'keyPem'>,
): Promise<void> {
  await mkdir(dirname(files.certificateFile), { recursive: true });
  const next = await readKeyIfExists(nextKeyPath(files));
  const key = await readKeyIfExists(files.keyFile);
  if (![key, next].some((pem) => pem !== undefined && sameKey(pem, keyPem)))
    throw new ZhongkuiError('KeyMalformed', `the key of the new certificate is missing in ${nextKeyPath(files)}`);
  await replaceFile(files.certificateFile, certificate + roots.join(''));
  if (next !== undefined && sameKey(next, keyPem)) await promoteNextKey(files);
}

/** Renames the next key to the key file. */
async function promoteNextKey(files: HostFiles): Promise<void> {
  await rename(nextKeyPath(files), files.keyFile).catch(ignoreErrno('ENOENT')); // another process may have renamed it
  await syncDirectory(dirname(files.keyFile));
}

const nextKeyPath = ({ keyFile }: HostFiles): string => `${keyFile}.next`;

const sameKey = (a: string, b: string): boolean => a === b || spkiOf(createPrivateKey(a)).equals(spkiOf(createPrivateKey(b)));

function isUsable(pem: string): boolean {
  return succeedsSync(() => createPrivateKey(pem));
}

async function readKeyIfExists(path: string): Promise<string | undefined> {
  const pem = await readIfExists(path);
  if (pem !== undefined) await assertPrivate(path).catch(ignoreErrno('ENOENT'));
  return pem;
}

async function readIfExists(path: string): Promise<string | undefined> {
  return await readFile(path, 'utf8').catch(ignoreErrno('ENOENT'));
}
