import { sql } from 'drizzle-orm';
import { type Queryable, rows } from '../../base/database.ts';
import { HEALING_DEFAULTS, type HealingSettings, healingSchema } from '../core/healing.ts';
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

const HEALING = 'healing';

/** The cluster's settings for repair and cleanup (core/healing.ts). */
export async function readHealingSettings(db: Queryable): Promise<HealingSettings> {
  const [row] = await rows<{ value: string }>(db, sql`select value from pangu.settings where name = ${HEALING}`);
  return healingFrom(row?.value);
}

/** Changes only the given settings. */
export async function setHealing(db: Queryable, changed: Partial<HealingSettings>): Promise<HealingSettings> {
  const [row] = await rows<{ value: string }>(
    db,
    sql`
      insert into pangu.settings (name, value) values (${HEALING}, ${JSON.stringify(changed)})
      on conflict (name) do update set value = (settings.value::jsonb || excluded.value::jsonb)::text returning value`,
  );
  return healingFrom(row!.value);
}

function healingFrom(value = '{}'): HealingSettings {
  return healingSchema.parse({ ...HEALING_DEFAULTS, ...JSON.parse(value) });
}
