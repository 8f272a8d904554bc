import { sql } from 'drizzle-orm';
import { type Queryable, rows } from '../../base/database.ts';
import { REPAIR_DEFAULTS, type RepairSettings, repairSettingsSchema } from '../core/repair-settings.ts';
import { TRASH_RETENTION_MS_DEFAULT } from '../core/trash.ts';

/** Names a row of `pangu.settings`. Settings are stored in the database, because all masters must use the same values. */
const TRASH_RETENTION = 'trash-retention-ms';

/** How long removed files stay in the trash. 0: they are deleted at once. */
export async function trashRetentionMs(db: Queryable): Promise<number> {
  const [row] = await rows<{ value: string }>(db, sql`select value from pangu.settings where name = ${TRASH_RETENTION}`);
  return row ? Number(row.value) : TRASH_RETENTION_MS_DEFAULT;
}

export async function setTrashRetentionMs(db: Queryable, retentionMs: number): Promise<void> {
  await db.execute(sql`
    insert into pangu.settings (name, value) values (${TRASH_RETENTION}, ${String(retentionMs)})
    on conflict (name) do update set value = excluded.value`);
}

const REPAIR_SETTINGS_KEY = 'healing';

/** The cluster's settings for repair and cleanup (core/repair-settings.ts). */
export async function readRepairSettings(db: Queryable): Promise<RepairSettings> {
  const [row] = await rows<{ value: string }>(db, sql`select value from pangu.settings where name = ${REPAIR_SETTINGS_KEY}`);
  return parseRepairSettings(row?.value);
}

/** Changes only the given settings. */
export async function updateRepairSettings(db: Queryable, changed: Partial<RepairSettings>): Promise<RepairSettings> {
  const [row] = await rows<{ value: string }>(
    db,
    sql`
      insert into pangu.settings (name, value) values (${REPAIR_SETTINGS_KEY}, ${JSON.stringify(changed)})
      on conflict (name) do update set value = (settings.value::jsonb || excluded.value::jsonb)::text returning value`,
  );
  return parseRepairSettings(row!.value);
}

function parseRepairSettings(value = '{}'): RepairSettings {
  return repairSettingsSchema.parse({ ...REPAIR_DEFAULTS, ...JSON.parse(value) });
}
