/**
 * Fencing for the control loop (repair and cleanup). Nuwa elects one master to run it, but one that was suspended for longer than its session still
 * believes for a while that it is in control. So an elected master writes its name to a row. Each transaction of the control loop first checks this
 * row and locks it until its end. So decisions of an old master cannot be applied after a new one has started.
 */

import { sql } from 'drizzle-orm';
import { type Queryable, rows } from '../../../base/database.ts';
import { readSetting, writeSetting } from '../settings.ts';

const CONTROL = 'control';

/** Thrown when another master has taken over the control loop. */
export class ControlLost extends Error {
  override readonly name = 'ControlLost';
}

export const takeControl = (db: Queryable, holder: string): Promise<void> => writeSetting(db, CONTROL, holder);

/** Throws ControlLost unless `holder` is in control, and keeps it so until the end of the transaction. */
export async function assertControl(tx: Queryable, holder: string): Promise<void> {
  const [row] = await rows<{ value: string }>(tx, sql`select value from pangu.settings where name = ${CONTROL} for share`);
  if (row?.value !== holder) throw new ControlLost(`${row?.value} is in control`);
}

export async function controlHolder(db: Queryable): Promise<string | undefined> {
  return readSetting(db, CONTROL);
}
