import { DayuError } from '../../contract.ts';
import type { MasterContext, Reply, Request } from '../context.ts';
import { assertApplication, releasesOf } from '../store.ts';

/** Sets the traffic shares of versions. They need not run yet: a rollout sets the canary's share before starting it. */
export async function split({ db, routes, log }: MasterContext, { application, shares }: Request<'split'>): Promise<Reply<'split'>> {
  await assertApplication(db, application);
  const versions = (await releasesOf(db, application)).map(({ version }) => version);
  for (const version of Object.keys(shares))
    if (!versions.includes(version))
      throw new DayuError('UnknownVersion', `${application} has no version ${version}; its versions are ${versions.join(', ')}`, {
        details: { versions },
      });
  await routes.setShares(application, Object.keys(shares).length > 0 ? shares : undefined);
  log.info({ application, shares }, 'requests.split');
  return {};
}
