import { ne, sql } from 'drizzle-orm';
import { inTransaction } from '../../../base/database.ts';
import { DayuError } from '../../contract.ts';
import { applications } from '../../tables.ts';
import type { MasterContext, Reply, Request } from '../context.ts';
import { assertApplication } from '../store.ts';

/** Sets an application's custom host names in the routers' settings (`routes`). Errors: DomainTaken, if another application has one of them. */
export async function setDomains(
  { db, routes, log }: MasterContext,
  { application, domains }: Request<'setDomains'>,
): Promise<Reply<'setDomains'>> {
  await inTransaction(db, async (tx) => {
    await assertApplication(tx, application);
    // Lock the table, so that two applications can't take the same custom host name.
    await tx.execute(sql`lock table ${applications} in share row exclusive mode`);
    for (const { name } of await tx.select({ name: applications.name }).from(applications).where(ne(applications.name, application))) {
      const builtInDomain = domains.find((domain) => `.${domain}`.endsWith(`.${name}.localhost`));
      if (builtInDomain !== undefined) throw new DayuError('DomainTaken', `${builtInDomain} is the address of ${name}`);
      const taken = (await routes.domains(name)).find((domain) => domains.includes(domain));
      if (taken !== undefined)
        throw new DayuError('DomainTaken', `${taken} leads to ${name}; to free it: feitian app domains ${name} ${taken}-`);
    }
    await routes.setDomains(application, domains);
  });
  log.info({ application, domains }, 'domains.set');
  return {};
}
