import { sql } from 'drizzle-orm';
import { type Queryable, rows } from '../../base/database.ts';
import { REPAIR_DEFAULTS, type RepairSettings, repairSettingsSchema } from '../core/repair-settings.ts';
import { TRASH_RETENTION_MS_DEFAULT } from '../core/trash.ts';

export const readSetting = async (db: Queryable, name: string): Promise<string | undefined> =>
  (await rows<{ value: string }>(db, sql`select value from pangu.settings where name = ${name}`))[0]?.value;

export async function writeSetting(db: Queryable, name: string, value: string): Promise<void> {
  await db.execute(sql`
    insert into pangu.settings (name, value) values (${name}, ${value}) on conflict (name) do update set value = excluded.value`);
}

/** Names a row of `pangu.settings`. Settings are stored in the database, because all masters must use the same values. */
const TRASH_RETENTION = 'trash-retention-ms';

/** How long removed files stay in the trash. 0: they are deleted at once. */
export async function trashRetentionMs(db: Queryable): Promise<number> {
  return Number((await readSetting(db, TRASH_RETENTION)) ?? TRASH_RETENTION_MS_DEFAULT);
}

export const setTrashRetentionMs = (db: Queryable, retentionMs: number): Promise<void> =>
  writeSetting(db, TRASH_RETENTION, String(retentionMs));

const REPAIR_SETTINGS_KEY = 'healing';

/** The cluster's settings for repair and cleanup (core/repair-settings.ts). */
export async function readRepairSettings(db: Queryable): Promise<RepairSettings> {
  return parseRepairSettings(await readSetting(db, REPAIR_SETTINGS_KEY));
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
