/**
 * Permissions apply to paths, but some requests name a file by its id, or by one of its chunks. So the current or future path of the file is
 * looked up for each such call, because directories can be moved, which changes the permissions of their files.
 *
 * A removed file has no path to check. Its random id is only known to clients that opened it while they had permission. They can continue to read
 * it, but it cannot be written.
 */
import { sql } from 'drizzle-orm';
import { rows } from '../../../base/database.ts';
import { KuafuError } from '../../../kuafu/contract.ts';
import { type Caller, NOBODY } from '../../../kuafu/guard-contract.ts';
import { pathResource } from '../../core/resources.ts';
import type { MasterContext } from '../context.ts';

export type FileRef = { file: string } | { chunk: string };

/** Paths have at most 4,096 bytes, so at most half as many names. */
const DEPTH_MAX = 2_048;

/** Checks the caller's permission for the file's path; throws KuafuError PermissionDenied. Without authentication, everything is allowed. */
export async function assertPermitted(context: MasterContext, caller: Caller, operation: string, ref: FileRef): Promise<void> {
  if (caller === NOBODY || caller.refusal(operation, pathResource('/', context.cluster)) === undefined) return;
  const path = await pathOf(context, ref);
  if (path === undefined) return;
  const reason = caller.refusal(operation, pathResource(path, context.cluster));
  if (reason === undefined) return;
  // The caller gets neither the path nor the reason, because both would reveal where another user's file is.
  const details = { operation, ...ref };
  throw new KuafuError('PermissionDenied', `this caller may not ${operation} that file`, { details, cause: new Error(reason) });
}

/** A file's current path, or its future one (`target`) while it is still invisible. Undefined if the file does not exist or is not in the tree. */
export async function pathOf({ db }: MasterContext, ref: FileRef): Promise<string | undefined> {
  const file = 'file' in ref ? sql`${ref.file}` : sql`(select file from pangu.chunks where id = ${ref.chunk})`;
  // The rows lead from the file up to the root. If the last row is the root, the file is in the tree.
  const up = await rows<{ id: string; name: string; target: string | null }>(
    db,
    sql`
      with recursive up (id, parent, name, target, depth) as (
        select id, parent, name, target, 0 from pangu.inodes where id = ${file}
        union all
        select above.id, above.parent, above.name, above.target, up.depth + 1
        from up cross join lateral (select * from pangu.inodes where inodes.id = up.parent limit 1) above where up.depth < ${DEPTH_MAX}
      )
      select id, name, target from up order by depth`,
  );
  const hidden = up[0]?.target;
  if (hidden) return hidden;
  if (up.length < 2 || up.at(-1)!.id !== 'root') return undefined;
  return `/${up
    .slice(0, -1)
    .map(({ name }) => name)
    .reverse()
    .join('/')}`;
}
