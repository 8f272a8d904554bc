import { callerActor } from '../../../audit/contract.ts';
import { isDatabaseUnavailable } from '../../../base/database.ts';
import type { ServiceHandlers } from '../../../kuafu/contract.ts';
import { type Caller, callerMay } from '../../../kuafu/guard-contract.ts';
import { assertMay, unavailableWhile } from '../../../kuafu/server.ts';
import { pathResource } from '../../../pangu/client.ts';
import { internalsOf } from '../../../zhongkui/owners-contract.ts';
import { DayuError, ofApplication, PACKAGES_DIRECTORY, packagePath } from '../../contract.ts';
import type { dayuMasterService } from '../../master-contract.ts';
import { readable } from '../../readable.ts';
import { admitRelease } from './admit-release.ts';
import type { TeamsContext } from './context.ts';
import { isRegistered, teamOwning } from './names.ts';

type Handlers = ServiceHandlers<typeof dayuMasterService>;

/** Adds to the master's handlers the permission checks that depend on more than the request's application. */
export function withTeamChecks(context: TeamsContext, inner: Handlers): Handlers {
  const { cluster, owners, pangu } = context;
  const guard = unavailableWhile(isDatabaseUnavailable, 'Postgres');
  const isOnlyOwner = (caller: Caller, operation: string, application: string): boolean =>
    !callerMay(caller, operation, internalsOf(application, cluster));
  return {
    ...inner,
    async registerRelease(request, call) {
      const team = await guard(() => admitRelease(context, request, call.caller))(request);
      const registered = await inner.registerRelease(request, call);
      const access = { action: 'register a release', resource: ofApplication(registered.release, cluster) };
      context.audit?.record('rpc', callerActor(call.caller, call.peer), access);
      return withTeam(registered, team);
    },
    async applications(request, call) {
      const found = readable(call.caller, (await inner.applications(request, call)).applications);
      return { applications: found.map((each) => withTeam(each, owners?.teamOf(each.application))) };
    },
    async application(request, call) {
      const team = await teamOwning(context, request.application);
      const assertMayRead = (advice?: string): void => assertMay(call.caller, 'read', ofApplication(request, cluster), advice);
      if (call.caller.team === undefined) assertMayRead();
      const found = await inner.application(request, call);
      assertMayRead('the name is taken, so choose another for one of your own');
      return withTeam(found, team);
    },
    async setScaling(request, call) {
      if (isOnlyOwner(call.caller, 'run', request.application))
        for (const rule of Object.values(request.rules))
          if (rule?.by === 'files') assertMay(call.caller, 'read', pathResource(rule.pattern, cluster));
      return await inner.setScaling(request, call);
    },
    async setDomains(request, call) {
      if (isOnlyOwner(call.caller, 'write', request.application)) {
        const { domains: kept = [] } = await inner.application(request, call);
        for (const domain of request.domains) if (!kept.includes(domain)) await assertFreeDomain(context, domain, call.caller);
      }
      return await inner.setDomains(request, call);
    },
    async removeReleases(request, call) {
      const removed = await inner.removeReleases(request, call);
      if (callerMay(call.caller, 'write', pathResource(PACKAGES_DIRECTORY, cluster))) return removed;
      for (const digest of removed.digests) await pangu.rm(packagePath(digest), { force: true });
      return { ...removed, digests: [] };
    },
  };
}

const withTeam = <Found>(found: Found, team: string | undefined): Found => (team ? { ...found, team } : found);

/** The router finds an application by the first or second label of any host name, and a custom one would take precedence. */
async function assertFreeDomain(context: TeamsContext, domain: string, caller: Caller): Promise<void> {
  if (domain.endsWith('.localhost')) throw new DayuError('DomainTaken', 'names below localhost are reserved; choose another one');
  for (const application of domain.split('.').slice(0, -1).slice(0, 2))
    if (!callerMay(caller, 'write', ofApplication({ application }, context.cluster)) && (await isRegistered(context, application)))
      throw new DayuError(
        'DomainTaken',
        `${domain} is an address of the service ${application}; choose another one, or ask the administrator`,
      );
}
