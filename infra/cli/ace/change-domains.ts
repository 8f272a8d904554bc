import { domainToASCII } from 'node:url';
import { domainSchema } from '../../../services/dayu/contract.ts';
import { withClusterConnection } from '../../connect/cluster.ts';
import { dayuMasterOf } from '../../connect/dayu.ts';
import { print, printJson, UsageError } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { requireApp } from './existing-app.ts';

/** `feitian app domains`: adds custom domains to an app, or removes those that end in `-`. Prints the resulting list. */
export async function changeDomains(app: string, changes: readonly string[], { dir, json }: VerbOptions): Promise<void> {
  const changed = changes.map(parseChange);
  const domains = await withClusterConnection(dir, async (connection) => {
    const wanted = new Set((await requireApp(connection, app)).domains);
    for (const { domain, isRemoved } of changed) {
      if (isRemoved && !wanted.has(domain)) throw new Error(`${domain} does not lead to ${app}`);
      if (isRemoved) wanted.delete(domain);
      else wanted.add(domain);
    }
    if (changed.length > 0) await dayuMasterOf(connection).setDomains({ application: app, domains: [...wanted] });
    return [...wanted];
  });
  if (json) printJson(domains);
  else print(domains.length > 0 ? domains.join('\n') : `${app} has no domains of its own`);
}

function parseChange(text: string): { domain: string; isRemoved: boolean } {
  const isRemoved = text.endsWith('-');
  const domain = domainToASCII(isRemoved ? text.slice(0, -1) : text);
  if (!domainSchema.safeParse(domain).success) throw new UsageError(`${text} is not a host name such as shop.example.org`);
  return { domain, isRemoved };
}
