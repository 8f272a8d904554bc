/** Fetches releases (versions of an application) from Pangu, checks and unpacks them on this node, and removes those not needed for a rollback. */

import { createWriteStream } from 'node:fs';
import { mkdir, readdir, readFile, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { backoffMs } from '../../base/backoff.ts';
import { decodeText } from '../../base/decode-text.ts';
import { hasCode, messageOf, tryOr } from '../../base/errors.ts';
import { newId } from '../../base/ids.ts';
import { pause } from '../../base/pause.ts';
import { systemRandom } from '../../base/random.ts';
import { removeUntrusted } from '../../base/untrusted-files.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import { DayuError, DESCRIPTOR_FILE, type Deployment, packagePath } from '../contract.ts';
import { parseDescriptor } from '../core/descriptor.ts';
import { unpackPackage } from '../package/unpack.ts';
import { storageFailure } from '../storage-failure.ts';
import type { ApplicationPaths } from './paths.ts';

/** About 20 s in total, which is longer than a master or chunk server of Pangu needs to restart. */
const FETCH_TRIES_MAX = 8;
const RETRY = { firstMs: 200, maxMs: 5_000 };
/** Errors of a server that is temporarily unreachable. */
const TRANSIENT_CODES = ['Unavailable', 'DeadlineExceeded', 'Overloaded', 'EIO'];

/** Resolves when the release is unpacked. Errors: BadPackage, StorageFailed, the signal's reason. */
export async function ensureRelease(
  pangu: PanguClient,
  paths: ApplicationPaths,
  release: Deployment['release'],
  signal: AbortSignal,
): Promise<void> {
  const { digest } = release;
  const into = paths.release(digest);
  if (await stat(into).catch(() => undefined)) return;
  const file = join(paths.releases, `${digest}.${newId()}.tgz`);
  try {
    await mkdir(paths.releases, { recursive: true });
    await fetch(pangu, release, file, signal);
    await unpackPackage(file, into, digest);
    await checkDescriptor(into, release);
  } catch (error) {
    signal.throwIfAborted();
    throw storageFailure(error, `fetch package ${digest} of ${release.application} ${release.version}`);
  } finally {
    await rm(file, { force: true });
  }
}

async function fetch(
  pangu: PanguClient,
  { digest, application, version }: Deployment['release'],
  file: string,
  signal: AbortSignal,
): Promise<void> {
  for (let tries = 1; ; tries++) {
    try {
      return await pipeline(pangu.createReadStream(packagePath(digest)), createWriteStream(file), { signal });
    } catch (error) {
      signal.throwIfAborted();
      if (hasCode(error, 'ENOENT'))
        throw new DayuError('BadPackage', `the package of ${application} ${version} is not in Pangu: ${messageOf(error)}`, {
          cause: error,
        });
      if (!hasCode(error, ...TRANSIENT_CODES) || tries === FETCH_TRIES_MAX) throw error;
      await pause(backoffMs(tries, systemRandom, RETRY), signal);
    }
  }
}

/** Checks that the package contains the release that it was registered as. Otherwise every node would run the wrong program. */
async function checkDescriptor(directory: string, { application, version, digest }: Deployment['release']): Promise<void> {
  const bytes = await readFile(join(directory, DESCRIPTOR_FILE)).catch(() => Buffer.alloc(0));
  const parsed = parseDescriptor(tryOr(() => JSON.parse(decodeText(bytes)), undefined));
  const found = parsed.ok ? `${parsed.descriptor.name} ${parsed.descriptor.version}` : `a package without a valid ${DESCRIPTOR_FILE}`;
  if (found === `${application} ${version}`) return;
  await removeUntrusted(directory);
  throw new DayuError('BadPackage', `package ${digest} is ${found}, not ${application} ${version}`);
}

/** Removes all other releases, and partly fetched or unpacked files of an agent that died. */
export async function removeReleasesExcept(paths: ApplicationPaths, digests: readonly string[]): Promise<void> {
  const names = await readdir(paths.releases).catch(() => []);
  const old = names.filter((name) => !digests.includes(name));
  await Promise.all(old.map((name) => removeUntrusted(join(paths.releases, name))));
}
