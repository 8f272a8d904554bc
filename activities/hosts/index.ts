import { UpgradeError } from '../../services/hosts/upgrade-contract.ts';
import { withHeartbeats } from '../heartbeats.ts';
import { withRefusals } from '../refusals.ts';
import { advanceUpgrade } from './advance-upgrade.ts';
import { beginUpgrade } from './begin-upgrade.ts';
import { endUpgrade } from './end-upgrade.ts';
import type { UpgradeServices } from './services.ts';

export function createUpgradeActivities(services: UpgradeServices) {
  const activity =
    <Request, Result>(run: (services: UpgradeServices, request: Request) => Promise<Result>) =>
    (request: Request): Promise<Result> =>
      withHeartbeats(() => run(services, request));
  return withRefusals([UpgradeError], {
    beginUpgrade: activity(beginUpgrade),
    advanceUpgrade: activity(advanceUpgrade),
    endUpgrade: activity(endUpgrade),
  });
}
