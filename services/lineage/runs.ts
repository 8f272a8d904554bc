/** Records what runs use. While a run is open, nothing that it reads is removed for space. Afterwards, a purge finds by this what the run has kept. */

import { eq, type SQL, sql } from 'drizzle-orm';
import type { Queryable } from '../base/database.ts';
import { packJson } from './packed-json.ts';
import type { RunLog } from './publish-contract.ts';
import { runs, steps } from './tables.ts';

export type OpenRun = Omit<typeof runs.$inferSelect, 'examples' | 'isOpen'>;

export const createRunLog = (db: Queryable): RunLog => ({
  async addSteps({ plan, ...job }) {
    await db
      .insert(steps)
      .values({ ...job, packedPlan: packJson(plan) })
      .onConflictDoNothing();
  },
  async begin(run) {
    await db.insert(runs).values(run).onConflictDoNothing();
  },
  addReads: (runId, locations) => addLocations(db, runId, sql`reads`, locations),
  addWrites: (runId, tables) => addLocations(db, runId, sql`writes`, tables),
  async end(runId) {
    await db.update(runs).set({ isOpen: false, reused: [] }).where(eq(runs.runId, runId));
  },
  async keepExamples(runId, task, examples) {
    await db.execute(
      sql`update lineage.runs set examples = examples || ${JSON.stringify({ [task]: examples })}::jsonb where run_id = ${runId}`,
    );
  },
});

async function addLocations(db: Queryable, runId: string, column: SQL, locations: string[]): Promise<void> {
  const all = sql`jsonb_array_elements(${column} || ${JSON.stringify(locations)}::jsonb)`;
  await db.execute(
    sql`update lineage.runs set ${column} = (select coalesce(jsonb_agg(distinct name), '[]') from ${all} as name) where run_id = ${runId}`,
  );
}

/** It first ends the runs that were terminated, which could not do so themselves. */
export async function readOpenRuns(db: Queryable, isRunning: (workflowId: string, runId: string) => Promise<boolean>): Promise<OpenRun[]> {
  const open: OpenRun[] = [];
  for (const run of await db.select().from(runs).where(sql`is_open`))
    if (await isRunning(run.workflowId, run.runId)) open.push(run);
    else await createRunLog(db).end(run.runId);
  return open;
}
