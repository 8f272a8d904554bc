import type { MasterContext, Reply, Request } from '../context.ts';
import { assertApplication, releasesOf, unknownVersion } from '../store.ts';

/** Sets each version's share of the traffic. A version need not run yet: a rollout sets the canary's share before starting it. */
export async function split({ db, routes, log }: MasterContext, { application, shares }: Request<'split'>): Promise<Reply<'split'>> {
  await assertApplication(db, application);
  const releases = await releasesOf(db, application);
  for (const version of Object.keys(shares))
    if (!releases.some((release) => release.version === version)) throw unknownVersion(application, version, releases);
  await routes.setShares(application, Object.keys(shares).length > 0 ? shares : undefined);
  log.info({ application, shares }, 'requests.split');
  return {};
}
