import { type SQL, sql } from 'drizzle-orm';
import { type Database, rows } from '../base/database.ts';
import type { Anomaly } from './contract.ts';

export interface AnomalyStore {
  /** Stores alerts ("anomalies"), one record per firing. @returns those that were added or changed. Resolved ones never change again. */
  record(anomalies: readonly Anomaly[]): Promise<Anomaly[]>;
  newest(limit: number): Promise<Anomaly[]>;
  firing(): Promise<Anomaly[]>;
  /** Deletes records that were resolved longer ago than this. @returns their number. */
  forget(olderThanMs: number): Promise<number>;
}

/** A sender that is frozen or cut off must not keep the lock. */
const LOCK_IDLE_MAX = '5s';

/**
 * The store for several Prometheus servers with the same rules. Each reports its own start time for the same firing. So an alert that overlaps a
 * record with the same labels belongs to that record.
 */
export function createSharedAnomalyStore(db: Database): AnomalyStore {
  return {
    ...createAnomalyStore(db),
    record: (anomalies) =>
      db.transaction(async (tx) => {
        await tx.execute(
          sql`select set_config('idle_in_transaction_session_timeout', ${LOCK_IDLE_MAX}, true), pg_advisory_xact_lock(hashtext('shennong.anomalies'))`,
        );
        const changed: Anomaly[] = [];
        for (const anomaly of anomalies) {
          const { fingerprint, startsAtMs, endsAtMs = null } = anomaly;
          const [same] = await select(
            tx,
            sql`where fingerprint = ${fingerprint} and coalesce(ends_at > to_timestamp(${startsAtMs}::float8 / 1000), true)
              and coalesce(starts_at <= to_timestamp(${endsAtMs}::float8 / 1000), true) order by starts_at limit 1`,
          );
          changed.push(...(await createAnomalyStore(tx).record([{ ...anomaly, startsAtMs: Math.round(same?.startsAtMs ?? startsAtMs) }])));
        }
        return changed;
      }),
  };
}

export function createAnomalyStore(db: Database): AnomalyStore {
  return {
    async record(anomalies) {
      if (anomalies.length === 0) return [];
      await endEarlier(db, anomalies);
      // Postgres can't change a row twice in one statement. If `anomalies` has several entries for the same firing, use the last one.
      const distinct = new Map(anomalies.map((anomaly) => [`${anomaly.fingerprint} ${anomaly.startsAtMs}`, anomaly]));
      const changed = await rows<{ fingerprint: string; startsAtMs: number }>(
        db,
        sql`
          insert into shennong.anomalies as a (fingerprint, starts_at, ends_at, state, alert, severity, node, summary, labels, annotations)
          select fingerprint, to_timestamp("startsAtMs" / 1000.0), case state when 'resolved' then coalesce(to_timestamp("endsAtMs" / 1000.0), now()) end,
            state, alert, severity, node, summary, labels, annotations
          from jsonb_to_recordset(${JSON.stringify([...distinct.values()])}::jsonb) as w (fingerprint text, "startsAtMs" float8, "endsAtMs" float8,
            state text, alert text, severity text, node text, summary text, labels jsonb, annotations jsonb)
          on conflict (fingerprint, starts_at) do update
          set state = excluded.state, ends_at = excluded.ends_at, summary = excluded.summary, annotations = excluded.annotations, updated_at = now()
          where a.state = 'firing' and (a.state, a.summary, a.annotations) is distinct from (excluded.state, excluded.summary, excluded.annotations)
          returning a.fingerprint, (extract(epoch from a.starts_at) * 1000)::float8 as "startsAtMs"`,
      );
      return changed.flatMap(({ fingerprint, startsAtMs }) => distinct.get(`${fingerprint} ${Math.round(startsAtMs)}`) ?? []);
    },

    newest: (limit) => select(db, sql`order by starts_at desc, fingerprint limit ${limit}`),
    firing: () => select(db, sql`where state = 'firing' order by starts_at`),

    async forget(olderThanMs) {
      const deleted = await rows(
        db,
        sql`delete from shennong.anomalies where state = 'resolved' and ends_at < now() - make_interval(secs => ${olderThanMs / 1000}) returning 1`,
      );
      return deleted.length;
    },
  };
}

async function select(db: Database, which: SQL): Promise<Anomaly[]> {
  const found = await rows<{ [Key in keyof Anomaly]: Anomaly[Key] | null }>(
    db,
    sql`
      select fingerprint, (extract(epoch from starts_at) * 1000)::float8 as "startsAtMs", (extract(epoch from ends_at) * 1000)::float8 as "endsAtMs",
        state, alert, severity, node, summary, labels, annotations
      from shennong.anomalies ${which}`,
  );
  return found.map((row) => Object.fromEntries(Object.entries(row).filter(([, value]) => value !== null)) as unknown as Anomaly);
}

/** When an alert fires again, its previous firing must have ended. So mark it as resolved, in case that notification was lost. */
async function endEarlier(db: Database, anomalies: readonly Anomaly[]): Promise<void> {
  const firings = anomalies.map(({ fingerprint, startsAtMs }) => ({ fingerprint, startsAtMs }));
  await db.execute(sql`
    update shennong.anomalies a set state = 'resolved', ends_at = to_timestamp(w."startsAtMs" / 1000.0), updated_at = now()
    from jsonb_to_recordset(${JSON.stringify(firings)}::jsonb) as w (fingerprint text, "startsAtMs" float8)
    where a.fingerprint = w.fingerprint and a.state = 'firing' and a.starts_at < to_timestamp(w."startsAtMs" / 1000.0)`);
}
