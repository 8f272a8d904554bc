/** Checks a SQL user's rights on files, tables, schemas, functions and quota groups. The `check` functions throw PermissionDenied, and audit allowed reads. */

import { messageOf, tryOr } from '../../base/errors.ts';
import { isSharedDirectoryPath, pathOnNode } from '../../datasets/client.ts';
import { DEFAULT_GROUP } from '../../fuxi/groups-contract.ts';
import { quotaResource } from '../../fuxi/master-contract.ts';
import { resourceOf } from '../../kuafu/resource-contract.ts';
import { keyResource } from '../../oss/files-contract.ts';
import { OTS_SERVICE } from '../../ots/contract.ts';
import { pathResource } from '../../pangu/client.ts';
import { coveringCapability, teamOf } from '../../zhongkui/client.ts';
import { SqlError } from '../contract.ts';
import { isClientUpload } from '../core/lent-path.ts';
import { isDefaultSchema, isTemporary, splitTableName } from '../core/table-name.ts';
import type { SqlUser } from '../session-contract.ts';
import { functionResource, schemaResource, tableResource, tableResources } from '../table-resources.ts';
import type { NamedFiles } from './name-tables.ts';
import type { QueryServices } from './open-query.ts';

const WILDCARD = /[*?[{\\]/;
const OBJECTS = /^oss:\/\/([^/]*)\/?/;

/** Throws PermissionDenied unless the user may read all that the path pattern can match. A client's own uploads need no right. */
export function checkMayRead(user: SqlUser, { path, position }: Pick<NamedFiles, 'path' | 'position'>, cluster: string): void {
  if (isClientUpload(cluster, path)) return;
  const resource = resourceAt(path, position, cluster);
  if (!may(user, 'read', resource))
    throw new SqlError('PermissionDenied', `${user.name} may not read ${path}`, { details: { position, resource } });
  user.record?.({ action: 'select', resource });
}

export function checkMayWrite(user: SqlUser, path: string, cluster: string): void {
  const resource = resourceOfPath(path, cluster);
  if (!may(user, 'write', resource))
    throw new SqlError('PermissionDenied', `${user.name} may not write ${path}`, { details: { resource } });
}

export const mayUseTable = (user: SqlUser, operation: TableOperation, table: string, cluster: string): boolean =>
  isTemporary(table) || tableResources(table, cluster).some((resource) => may(user, operation, resource));

/** Throws PermissionDenied unless the user may create and drop this schema. */
export function checkSchemaRight(user: SqlUser, name: string, cluster: string): void {
  const resource = schemaResource(name, cluster);
  if (!may(user, 'write', resource))
    throw new SqlError('PermissionDenied', `${user.name} may not write the schema ${name}`, { details: { resource } });
}

export function checkTableRight(user: SqlUser, operation: TableOperation, table: string, cluster: string): void {
  const resource = tableResource(table, cluster);
  if (!mayUseTable(user, operation, table, cluster))
    throw new SqlError('PermissionDenied', `${user.name} may not ${operation} the table ${table}`, { details: { resource } });
  if (operation === 'read') user.record?.({ action: 'select', resource });
}

/**
 * Refuses a table that doesn't exist as if it did, so that nobody learns the names in another team's schema. Everybody may know the schemas, so a
 * mistyped one is still called that.
 */
export async function checkMissingTable(
  { cluster, store }: Pick<QueryServices, 'cluster' | 'store'>,
  user: SqlUser,
  table: string,
): Promise<void> {
  const { schema } = splitTableName(table);
  // A name that is no valid resource is no table either, for anybody.
  if (isDefaultSchema(schema) || tryOr(() => mayUseTable(user, 'read', table, cluster), true)) return;
  if ((await store.schemas.list()).some(({ name }) => name === schema)) checkTableRight(user, 'read', table, cluster);
}

const otsResource = (table: string, cluster: string): string => resourceOf(OTS_SERVICE, cluster, table);

export const mayReadOts = (user: SqlUser, table: string, cluster: string): boolean => may(user, 'read', otsResource(table, cluster));

export function checkOtsTable(user: SqlUser, table: string, cluster: string): void {
  const resource = otsResource(table, cluster);
  if (mayReadOts(user, table, cluster)) return user.record?.({ action: 'select', resource });
  const details = { resource, hint: `That needs the right ${resource}:read.` };
  throw new SqlError('PermissionDenied', `${user.name} may not read the table ots.${table}`, { details });
}

/** Returns the quota group that the user has chosen, by default the team's. Throws PermissionDenied if the user may not use it. */
export function checkQuotaGroup(user: SqlUser, cluster: string): string {
  const chosen = user.quotaGroup?.() ?? DEFAULT_GROUP;
  const team = user.team ?? teamOf(user.capabilities);
  const group = chosen === DEFAULT_GROUP && team && may(user, 'run', quotaResource(team, cluster)) ? team : chosen;
  const resource = quotaResource(group, cluster);
  if (group !== DEFAULT_GROUP && !may(user, 'run', resource))
    throw new SqlError('PermissionDenied', `${user.name} may not use the quota group ${group}`, { details: { resource } });
  return group;
}

export const mayCall = (user: SqlUser, name: string, cluster: string): boolean => may(user, 'read', functionResource(name, cluster));

/** Calling a function needs the `read` right. Throws PermissionDenied. */
export function checkFunctionRight(user: SqlUser, operation: TableOperation, name: string, cluster: string): void {
  const resource = functionResource(name, cluster);
  if (!may(user, operation, resource))
    throw new SqlError('PermissionDenied', `${user.name} may not ${operation} the function ${name}`, { details: { resource } });
}

type TableOperation = 'read' | 'write';

const may = (user: SqlUser, operation: TableOperation | 'run', resource: string): boolean =>
  user.may?.(operation, resource) ?? coveringCapability(user.capabilities, operation, resource) !== undefined;

/** The resource to check for a path: in Pangu, OSS, or a directory on all nodes. A pattern counts as the directory before its wildcard. */
function resourceAt(path: string, position: number, cluster: string): string {
  const wildcardAt = path.search(WILDCARD);
  return resourceOfPath(wildcardAt < 0 ? path : path.slice(0, path.lastIndexOf('/', wildcardAt) + 1), cluster, { position });
}

export function resourceOfPath(path: string, cluster: string, details: Record<string, unknown> = {}): string {
  try {
    if (isSharedDirectoryPath(path)) return resourceOf('fuxi', cluster, 'files', ...pathOnNode(path).split('/').filter(Boolean));
    const [start, bucket] = OBJECTS.exec(path) ?? [];
    return bucket === undefined ? pathResource(path, cluster) : keyResource(cluster, bucket, path.slice(start!.length));
  } catch (error) {
    throw new SqlError('UnknownTable', `${path} is no path: ${messageOf(error)}`, { cause: error, details });
  }
}
