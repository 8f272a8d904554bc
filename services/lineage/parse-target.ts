import { reasonOf } from '../base/errors.ts';
import type { LineageContext } from './context.ts';
import { LineageError, type Output } from './contract.ts';
import { isPath, plainPath } from './core/locations.ts';

/** Returns a caller's path or table as records name it. Errors: InvalidTarget. */
export function parseTarget({ snapshot: { storage }, cluster }: LineageContext, { location, partition = {} }: Output): Output {
  const refuse = (reason: string): LineageError => new LineageError('InvalidTarget', reason);
  if (!/^(\/|(pangu|oss|s3|database):\/\/[^/]|[^/]+$)/.test(location) || location.includes('\0'))
    throw refuse(`${location} is neither a path nor a table; write it like /sales/2026, oss://bucket/sales or eu.sales`);
  try {
    storage.permissionResources(location, cluster);
  } catch (error) {
    throw refuse(reasonOf(error));
  }
  const hasPartition = Object.keys(partition).length > 0;
  if (!isPath(location)) return { location: storage.tableName(location), ...(hasPartition && { partition }) };
  if (hasPartition) throw refuse(`${location} is a path, and only tables have partitions`);
  return { location: plainPath(location) };
}
