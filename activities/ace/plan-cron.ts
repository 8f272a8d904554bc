import type { Cron } from '../../services/ace/contract.ts';
import { inGroupOf } from '../../services/ace/core/command-task.ts';
import { cronJob } from '../../services/ace/core/cron-job.ts';
import { currentVersion } from '../../services/ace/core/current-version.ts';
import { packagePath } from '../../services/dayu/contract.ts';
import { explainDayu } from '../dayu/failures.ts';
import type { DayuServices } from '../dayu/services.ts';
import { commandEnvironment } from './command-environment.ts';

/** Activity that plans the job for one scheduled run of an app's command (`aceCron`), with the app's current version, variables and secrets. */
export function createPlanCron({ dayuMaster }: DayuServices) {
  return async function planCron(cron: Cron): Promise<object> {
    try {
      const found = await dayuMaster.application({ application: cron.application });
      const { digest, descriptor } = found.releases.find(({ version }) => version === currentVersion(found))!;
      return inGroupOf(found.team, cronJob(cron, { package: packagePath(digest), ...commandEnvironment(found, descriptor) }));
    } catch (error) {
      throw explainDayu(error);
    }
  };
}
