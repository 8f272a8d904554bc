/** What all ECS workflows share: activity proxies, and the guests' locks. A document is a workflow's input; its `machine` names the guest. */
import { applicationOf, EcsError, type Guest } from '../../services/ecs/contract.ts';
import { type GuestResult, namesOf } from '../../services/ecs/work-contract.ts';
import type { DocumentSchema } from '../../services/keepers/contract.ts';
import { KeeperRun, parseDocument, type ResourceKind } from '../keepers/run.ts';
import { longActivities, quickActivities } from '../keepers/steps.ts';

export const quickActivity = quickActivities({ cancellationType: 'WAIT_CANCELLATION_COMPLETED' });
/** Activities whose duration depends on the guest or its data: a timeout of one day, and 20 attempts. */
export const longActivity = longActivities('1 day', 20);

/** Describes guests to the code shared with RDS. `endsBeforeUnlock`: whether the final phase is recorded before the lock is released. */
const GUEST: ResourceKind = { title: 'Guest', field: 'machine', applicationOf, error: EcsError, endsBeforeUnlock: false };

export type Outcome = string | Omit<GuestResult, 'machine'>;

/** Runs `act` while holding the locks of the document's guests. `act` gets the records of those that exist, and returns the summary. */
export async function withLocks<Document extends { machine: string; user: string; count?: number | undefined }>(
  schema: DocumentSchema<Document>,
  given: unknown,
  act: (run: KeeperRun, document: Document, found: readonly Guest[]) => Promise<Outcome>,
): Promise<GuestResult> {
  const document = parseDocument('InvalidMachine', schema, given);
  const { machine, user } = document;
  const run = new KeeperRun(GUEST, machine, user);
  const lock = { names: namesOf(document), holder: run.holder };
  const locked = async (): Promise<GuestResult> => {
    const outcome = await act(run, document, await quickActivity.lockMachines.executeWithOptions({ summary: `lock ${machine}` }, [lock]));
    return { machine, ...(typeof outcome === 'string' ? { summary: outcome } : outcome) };
  };
  return await run.main(locked, (options) => quickActivity.unlockMachines.executeWithOptions(options, [lock]));
}
