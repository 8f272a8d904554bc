import { isCancellation, proxyActivities } from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import { codeBlock } from '../../services/base/code-block.ts';
import { SteppedState } from '../../services/base/stepped-state.ts';
import { formatBytes, quantity } from '../../services/base/units.ts';
import {
  ITEMS_PER_SECOND_MAX,
  type OtsWork,
  type OtsWorkKind,
  type OtsWorkProgress,
  parseOtsWork,
} from '../../services/ots/work-contract.ts';
import { invalidDocument } from '../invalid-document.ts';
import { LongWork } from '../long-work.ts';
import { rootCauseOf } from '../root-cause.ts';
import { runSteps, STEP_OPTIONS } from '../run-steps.ts';

const { otsStep, otsAbandon } = proxyActivities<Activities>(STEP_OPTIONS);

const STEP_SUMMARIES: Readonly<Record<OtsWorkKind, string>> = {
  addIndex: 'index items',
  expire: 'remove expired items',
  export: 'export items',
  import: 'import items',
  restore: 'restore items',
};

const TITLES: Readonly<Record<OtsWorkKind, string>> = {
  addIndex: 'Backfill of an index',
  expire: 'Removal of expired items',
  export: 'Export of a table',
  import: 'Import of a table',
  restore: 'Restore of a table',
};

/** Backfills the new indexes of a table, while the table stays online. */
export async function otsAddIndex(document: unknown): Promise<OtsWorkProgress> {
  return run('addIndex', document);
}

/** Removes the items of a table whose TTL has passed. */
export async function otsExpire(document: unknown): Promise<OtsWorkProgress> {
  return run('expire', document);
}

/** Writes a table to object storage. */
export async function otsExport(document: unknown): Promise<OtsWorkProgress> {
  return run('export', document);
}

/** Fills a new table from object storage. */
export async function otsImport(document: unknown): Promise<OtsWorkProgress> {
  return run('import', document);
}

/** Restores a table as of a point in time into a new table. */
export async function otsRestore(document: unknown): Promise<OtsWorkProgress> {
  return run('restore', document);
}

class OtsState extends SteppedState {
  readonly kind: OtsWorkKind;

  constructor(kind: OtsWorkKind, { itemsPerSecond, carried }: OtsWork) {
    super(itemsPerSecond, carried, Date.now());
    this.kind = kind;
  }

  progress(): OtsWorkProgress {
    const { kind, phase, objects, bytes, rate, message, times } = this;
    return { kind, phase, items: objects, bytes, itemsPerSecond: rate ?? null, message, ...times };
  }
}

/** Asks an OTS server for one step after another, at a rate that users can change or pause. `carried` is the progress across continue-as-new. */
async function run(kind: OtsWorkKind, document: unknown): Promise<OtsWorkProgress> {
  const parsed = parseOtsWork(kind, document);
  if (!parsed.ok) throw invalidDocument('InvalidWork', parsed.problems);
  const { carried, ...work } = parsed.work;
  const state = new OtsState(kind, parsed.work);
  const longWork = new LongWork(state, {
    user: work.user,
    details: () => detailsOf(state.progress(), work),
    unit: 'items',
    rateMax: ITEMS_PER_SECOND_MAX,
  });
  const { task } = work;
  const undo = async (error: unknown): Promise<void> => {
    if (task === undefined) return;
    const request = { kind, task, reason: rootCauseOf(error).message, isCancelled: isCancellation(error) };
    await otsAbandon.executeWithOptions({ summary: `abandon the ${kind}` }, [request]);
  };
  await longWork.main(
    () =>
      runSteps(longWork, state, {
        summary: STEP_SUMMARIES[kind],
        isContinued: carried !== undefined,
        step: (summary, request) => otsStep.executeWithOptions({ summary }, [{ kind, work, ...request }]),
        nextDocument: () => ({ ...work, itemsPerSecond: state.rate, carried: state.carried }),
      }),
    {
      undo,
      cancelled:
        task === undefined ? 'cancelled; it starts again within a minute, unless the index or the time to live is removed' : 'cancelled',
    },
  );
  return state.progress();
}

function detailsOf({ kind, phase, items, bytes, itemsPerSecond, message }: OtsWorkProgress, { table }: OtsWork): string {
  const lines = [`**${TITLES[kind]}**: ${phase}`, ''];
  if (table !== undefined) lines.push(...codeBlock(`Table ${table}`), '');
  if (message) lines.push(...codeBlock(message), '');
  lines.push(`${quantity(items, 'item')}, ${formatBytes(bytes)} processed`);
  if (kind === 'addIndex') lines.push('(counted once for each new index, including that of a time to live)');
  if (itemsPerSecond !== null) lines.push(`at up to ${quantity(itemsPerSecond, 'item')} per second`);
  return lines.join('\n');
}
