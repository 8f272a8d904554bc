import { DrizzleQueryError } from 'drizzle-orm';
import { StepPacer } from '../../base/pace.ts';
import type { ServiceHandlers } from '../../kuafu/contract.ts';
import type { Frontend } from '../frontend.ts';
import type { OtsWorkKind, otsWorkService } from '../work-contract.ts';
import { addIndex } from './add-index.ts';
import { expireItems } from './expire.ts';
import { exportTable } from './export.ts';
import { importTable } from './import.ts';
import { restoreTable } from './restore.ts';
import type { Work } from './work.ts';

const WORKS: Readonly<Record<OtsWorkKind, Work>> = {
  addIndex,
  expire: expireItems,
  export: exportTable,
  import: importTable,
  restore: restoreTable,
};

/** Replaces a query error by its cause, because its message quotes the query's parameters, which are users' items. */
function rethrowWithoutItems(error: unknown): never {
  throw error instanceof DrizzleQueryError ? error.cause : error;
}

/** RPC handlers through which workflows run long work on tables in steps. `StepPacer` limits a step's time and rate, and counts its items. */
export function workHandlers(frontend: Frontend): ServiceHandlers<typeof otsWorkService> {
  return {
    async step({ kind, work, cursor, ...pacing }) {
      const pace = new StepPacer(pacing);
      const { message = '', ...result } = await WORKS[kind].step(frontend, work, cursor, pace).catch(rethrowWithoutItems);
      return { objects: pace.objects, bytes: pace.bytes, message, ...result };
    },
    async abandon({ kind, ...request }) {
      await WORKS[kind].abandon?.(frontend, request);
      return {};
    },
  };
}
