/** Two activities turn the build output of an `app push` (`Push`) into a Dayu release: one hashes the package, one registers it. Both can be retried. */

import { createHash } from 'node:crypto';
import { ApplicationFailure } from '@temporalio/activity';
import type { BuiltPackage, Push } from '../../services/ace/contract.ts';
import { builtDirectory } from '../../services/ace/core/build-job.ts';
import { ignoreCodes } from '../../services/base/errors.ts';
import { formatBytes } from '../../services/base/units.ts';
import { PACKAGES_DIRECTORY, packagePath } from '../../services/dayu/contract.ts';
import { PACKAGE_BYTES_MAX } from '../../services/dayu/core/archive.ts';
import type { PanguClient } from '../../services/pangu/contract.ts';
import { explainDayu } from '../dayu/failures.ts';
import { asJobFailure } from '../fuxi/failures.ts';
import { withHeartbeats } from '../heartbeats.ts';
import { checkPusher } from './push-signature.ts';
import type { AceServices } from './services.ts';

const builtFile = (push: Push): string => `${builtDirectory(push)}/part-00000`;

/** Returns the SHA-256 and size of the built package. `check` throws if the activity was cancelled. */
export function createMeasureBuild({ pangu }: Pick<AceServices, 'pangu'>) {
  return async function measureBuild(push: Push): Promise<BuiltPackage> {
    return await withHeartbeats(async ({ check }) => {
      const hash = createHash('sha256');
      let bytes = 0;
      for await (const piece of pangu.createReadStream(builtFile(push))) {
        check();
        hash.update(piece as Buffer);
        bytes += (piece as Buffer).length;
      }
      return { digest: hash.digest('hex'), bytes };
    }).catch((error) => {
      throw asJobFailure(error, 'the package that was built cannot be read');
    });
  };
}

/** Moves the built package into Dayu's package directory and registers the release. Failures: AppTooLarge, InvalidPackage. */
export function createRegisterBuild(services: AceServices) {
  return async function registerBuild({ push, digest, bytes }: BuiltPackage & { push: Push }): Promise<void> {
    await checkPusher(services, push);
    const { pangu, dayuMaster } = services;
    const isTooLarge = bytes > PACKAGE_BYTES_MAX;
    if (!isTooLarge && !(await exists(pangu, packagePath(digest)))) {
      await pangu.mkdir(PACKAGES_DIRECTORY, { recursive: true });
      await pangu.rename(builtFile(push), packagePath(digest));
    }
    await pangu.rm(builtDirectory(push), { recursive: true, force: true, skipTrash: true });
    if (isTooLarge) {
      const size = `the app has ${formatBytes(bytes)} with its packages, packed; at most ${formatBytes(PACKAGE_BYTES_MAX)} fit`;
      throw ApplicationFailure.create({
        nonRetryable: true,
        type: 'AppTooLarge',
        message: `${size}. Remove packages that it doesn't need`,
      });
    }
    await dayuMaster.registerRelease({ descriptor: push.descriptor, digest, bytes }).catch((error) => {
      throw explainDayu(error);
    });
  };
}

const exists = async (pangu: PanguClient, path: string): Promise<boolean> => !!(await pangu.stat(path).catch(ignoreCodes('ENOENT')));
