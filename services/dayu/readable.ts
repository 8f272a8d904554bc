import { type Caller, callerMay } from '../kuafu/guard-contract.ts';
import { assertMay } from '../kuafu/server.ts';
import { ofApplication } from './contract.ts';

/** Filters a list by the caller's right to read each application. A caller without a team who may read none of them is refused. */
export function readable<Item extends { application: string }>(caller: Caller, items: readonly Item[]): Item[] {
  const { cluster = '' } = caller;
  const kept = items.filter((item) => callerMay(caller, 'read', ofApplication(item, cluster)));
  if (kept.length === 0 && caller.team === undefined) assertMay(caller, 'read', `dayu://${cluster}/`);
  return kept;
}
