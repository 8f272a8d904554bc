/** Resolves the OTS tables that a query references, and checks that the user may read them. */
import { hasCode, reasonOf } from '../../base/errors.ts';
import { KuafuError, type ServiceClient } from '../../kuafu/contract.ts';
import { OtsRowsError, type OtsTableSummary, type otsRowsService } from '../../ots/rows-contract.ts';
import { SqlError } from '../contract.ts';
import { chooseOtsTable, type OtsName } from '../core/ots-name.ts';
import { checkOtsTable, mayReadOts } from '../engine/check-rights.ts';
import type { SqlUser } from '../session-contract.ts';

export type OtsRows = ServiceClient<typeof otsRowsService>;

export interface OtsServices {
  cluster: string;
  /** @returns undefined while no OTS frontend is running */
  ots?: (() => Promise<OtsRows | undefined>) | undefined;
}

export interface OtsSource {
  name: string;
  /** The table's name in OTS; `name` is its name in SQL. */
  table: string;
}

/** Resolves each name; `written` is its spelling in the query. Errors: PermissionDenied, UnknownTable, InvalidSql, SourceUnavailable. */
export async function findOtsTables(services: OtsServices, user: SqlUser, named: readonly OtsName[]): Promise<OtsSource[]> {
  if (named.length === 0) return [];
  const { cluster } = services;
  const { tables } = await (await requireOts(services)).list({}).catch(rethrowOtsError);
  const all = tables.map(({ name }) => name);
  const found = new Map<string, string>();
  for (const { name, written } of named) {
    const table = chooseOtsTable(written, all, (each) => mayReadOts(user, each, cluster));
    if (table !== undefined || /^[\w.-]{3,255}$/.test(written)) checkOtsTable(user, table ?? written, cluster);
    if (table === undefined) throw new SqlError('UnknownTable', `there is no table ots.${written}`, { details: { hint: NAMES_HINT } });
    if ((found.get(name) ?? table) !== table)
      throw new SqlError('InvalidSql', `ots.${found.get(name)} and ots.${table} differ only in capital letters`, {
        details: { hint: CASE_CLASH_HINT },
      });
    found.set(name, table);
  }
  return [...found].map(([name, table]) => ({ name, table }));
}

const NAMES_HINT = '"show tables" lists the tables. A name with a dot or a hyphen needs quotes, as in ots."my-table".';
const CASE_CLASH_HINT = 'Copy one of them first, with "create table … as".';

/** Timeout for OTS calls in statements that also work without OTS. */
const OPTIONAL_CALL_MS = 2_000;

/** Lists the OTS tables that the user may read, on a best-effort basis. @returns undefined if OTS does not respond */
export async function listOtsTables({ ots, cluster }: OtsServices, user: SqlUser): Promise<OtsTableSummary[] | undefined> {
  if (!ots) return [];
  try {
    const listed = await (await ots())?.list({}, { timeoutMs: OPTIONAL_CALL_MS });
    return listed?.tables.filter(({ name }) => mayReadOts(user, name, cluster));
  } catch {
    return undefined;
  }
}

/** Notices about catalogue tables that shadow an OTS table of the same name. */
export async function shadowedOtsNotes(services: OtsServices, user: SqlUser, names: readonly string[]): Promise<string[]> {
  const tables = names.length > 0 ? ((await listOtsTables(services, user)) ?? []) : [];
  return names
    .filter((name) => tables.some((table) => `ots.${table.name.toLowerCase()}` === name))
    .map((name) => `${name} is the table in the SQL schema ots. It hides the table of OTS with that name`);
}

export async function requireOts({ ots }: OtsServices): Promise<OtsRows> {
  const rows = await ots?.();
  if (!rows) throw unavailable('no process with the role ots runs');
  return rows;
}

export function rethrowOtsError(error: unknown): never {
  if (!(error instanceof OtsRowsError || error instanceof KuafuError)) throw error;
  throw hasCode(error, 'UnknownTable') ? new SqlError('UnknownTable', `in OTS, ${error.reason}`) : unavailable(reasonOf(error), error);
}

const unavailable = (reason: string, cause?: unknown): SqlError =>
  new SqlError('SourceUnavailable', `the tables of OTS can't be read: ${reason}`, {
    cause,
    details: { hint: 'Nothing was changed, so the statement can run again. "feitian status" shows whether OTS runs.' },
  });
