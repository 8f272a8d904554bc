import { sql } from 'drizzle-orm';
import { rows } from '../../../base/database.ts';
import type { RepairSettings } from '../../core/repair-settings.ts';
import type { MasterContext } from '../context.ts';
import * as claims from '../control/claim.ts';
import { controlHolder } from '../control/fence.ts';
import { findReplicationProblems } from '../control/replication-problems.ts';
import { readUnderReplication } from '../control/under-replication.ts';
import { readRepairSettings, updateRepairSettings } from '../settings.ts';

/**
 * RPC methods about the repair of under-replicated (`lacking`) chunks. The elected master repairs them in a loop, whose state is in Postgres, so any
 * master can answer. If more than `workflowBytesMin` must be copied, the state asks for a repair workflow (`repairWanted`). That workflow takes a
 * lease (`claim`), during which the loop copies nothing. The state also lists missing chunk servers (`missed`).
 */
export async function lacking(context: MasterContext, { limit }: { limit: number }) {
  const { lacking, lackingChunks: chunks, lackingBytes: bytes } = await findReplicationProblems(context, limit);
  return { lacking, chunks, bytes };
}

export async function claimRepair({ db }: MasterContext, { holder, forMs }: { holder: string; forMs: number }) {
  return { claim: await claims.claimRepair(db, holder, forMs) };
}

export async function controlState({ db }: MasterContext) {
  const [missed, holder, shortfall, claim, { workflowBytesMin }] = await Promise.all([
    rows<{ node: string; goneAtMs: number; deadAtMs: number | null }>(
      db,
      sql`
        select id as node, (extract(epoch from gone_at) * 1000)::float8 as "goneAtMs", (extract(epoch from dead_at) * 1000)::float8 as "deadAtMs"
        from pangu.nodes order by id`,
    ),
    controlHolder(db),
    readUnderReplication(db),
    claims.repairClaim(db),
    readRepairSettings(db),
  ]);
  return {
    holder,
    missed: missed.map(({ deadAtMs, ...node }) => ({ ...node, ...(deadAtMs === null ? {} : { deadAtMs }) })),
    lacking: shortfall,
    claim,
    repairWanted: claim === undefined && shortfall !== undefined && shortfall.bytes > workflowBytesMin,
  };
}

export function getRepairSettings({ db }: MasterContext): Promise<RepairSettings> {
  return readRepairSettings(db);
}

export function setRepairSettings({ db }: MasterContext, { settings }: { settings: Partial<RepairSettings> }): Promise<RepairSettings> {
  return updateRepairSettings(db, settings);
}
