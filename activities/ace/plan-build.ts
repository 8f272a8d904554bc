import type { Push } from '../../services/ace/contract.ts';
import { buildId, buildJob } from '../../services/ace/core/build-job.ts';
import { inGroupOf } from '../../services/ace/core/command-task.ts';
import { ignoreCodes } from '../../services/base/errors.ts';
import { checkPusher } from './push-signature.ts';
import type { AceServices } from './services.ts';
import { signedIfNeeded } from './signed-if-needed.ts';

/** Activity of `feitian app push`: checks the user's rights, and returns the job that builds the new version, signed if the cluster requires it. */
export function createPlanBuild(services: AceServices) {
  return async function planBuild(push: Push): Promise<object> {
    await checkPusher(services, push);
    const variables = await variablesOf(services, push.app);
    const team = services.pushers?.guard.owners?.teamOf(push.app);
    return signedIfNeeded(services, push, buildId(push), inGroupOf(team, buildJob({ ...push, variables })));
  };
}

async function variablesOf({ dayuMaster }: AceServices, application: string): Promise<Readonly<Record<string, string>>> {
  return (await dayuMaster.application({ application }).catch(ignoreCodes('UnknownApplication')))?.configuration.values ?? {};
}
