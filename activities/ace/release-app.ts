/**
 * Runs the `release` command of a Procfile in the files of a new version, before it is deployed. `push` is the request of `feitian app push`.
 */
import type { Push } from '../../services/ace/contract.ts';
import { inGroupOf } from '../../services/ace/core/command-task.ts';
import { releaseId, releaseJob } from '../../services/ace/core/release-job.ts';
import { packagePath } from '../../services/dayu/contract.ts';
import { secretPermissions } from '../../services/secrets/contract.ts';
import { explainDayu } from '../dayu/failures.ts';
import { commandEnvironment } from './command-environment.ts';
import { checkPusher } from './push-signature.ts';
import type { AceServices } from './services.ts';
import { signedIfNeeded } from './signed-if-needed.ts';

interface ReleaseRequest {
  push: Push;
  /** SHA-256 of the package. */
  digest: string;
}

export interface ReleasePlan {
  job: object;
}

/** Plans the job of the release command. It gets the app's secrets, so the pusher must be allowed to use them. */
export function createPlanRelease(services: AceServices) {
  return async function planRelease({ push, digest }: ReleaseRequest): Promise<ReleasePlan> {
    await checkPusher(services, push);
    const { app, cluster, version, user } = push;
    const command = push.release!;
    const current = await services.dayuMaster.application({ application: app }).catch((error) => {
      throw explainDayu(error);
    });
    const { descriptor } = current.releases.find((release) => release.version === version)!;
    const environment = commandEnvironment(current, descriptor);
    await checkPusher(services, push, ...secretPermissions(Object.values(environment.secrets), cluster));
    const job = releaseJob({ app, version, command, package: `pangu://${cluster}${packagePath(digest)}`, ...environment, user });
    return { job: signedIfNeeded(services, push, releaseId(push), inGroupOf(current.team, job)) };
  };
}
