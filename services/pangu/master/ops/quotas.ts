import { sql } from 'drizzle-orm';
import { inTransaction, rows } from '../../../base/database.ts';
import { PanguError } from '../../contract.ts';
import type { Quota } from '../../namespace-contract.ts';
import type { MasterContext, Request } from '../context.ts';
import { sealLogsUnderNewQuota } from '../logs/limit-logs.ts';
import { findInode } from '../tree/inodes.ts';
import { lockQuotas, lockTree, QUOTA_COLUMNS, type QuotaRow } from '../tree/quotas.ts';

/** Sets a quota, or removes it if both limits are null. Counts the existing files under the quota lock; triggers then keep the usage current. */
export async function setQuota(context: MasterContext, { path, filesMax, bytesMax }: Request<'setQuota'>) {
  await inTransaction(context.db, async (tx) => {
    await lockTree(tx);
    const { id, type } = await findInode(tx, path);
    if (type === 'file') throw new PanguError('ENOTDIR', `${path} is a file`);
    await lockQuotas(tx);
    if (filesMax === null && bytesMax === null) {
      await tx.execute(sql`delete from pangu.quotas where directory = ${id}`);
      return;
    }
    await tx.execute(sql`
      insert into pangu.quotas (directory, files_max, bytes_max, files, bytes)
      select ${id}, ${filesMax}::bigint, ${bytesMax}::bigint, used.files, used.bytes from pangu.usage_below(${id}, true) used
      on conflict (directory) do update set files_max = excluded.files_max, bytes_max = excluded.bytes_max`);
  });
  if (bytesMax !== null) await sealLogsUnderNewQuota(context);
  return {};
}

/** Recounts the usage of each directory with a quota, one transaction each. Returns those whose stored usage is wrong; `repair` corrects them. */
export async function checkQuotas({ db }: MasterContext, { repair }: { repair: boolean }) {
  const all = await rows<{ directory: string }>(db, sql`select directory from pangu.quotas order by directory`);
  const drifted: { path: string; kept: { files: number; bytes: number }; found: { files: number; bytes: number } }[] = [];
  for (const { directory } of all) {
    await inTransaction(db, async (tx) => {
      await lockTree(tx);
      await lockQuotas(tx);
      const [quota] = await rows<QuotaRow & { path: string; filesFound: number; bytesFound: number }>(
        tx,
        sql`
          select pangu.path_of(q.directory) as path, ${QUOTA_COLUMNS}, used.files as "filesFound", used.bytes as "bytesFound"
          from pangu.quotas q join pangu.inodes i on i.id = q.directory and (i.parent is not null or i.id = 'root')
          cross join lateral pangu.usage_below(q.directory, false) used
          where q.directory = ${directory}`,
      );
      if (!quota || (quota.files === quota.filesFound && quota.bytes === quota.bytesFound)) return;
      drifted.push({
        path: quota.path,
        kept: { files: quota.files, bytes: quota.bytes },
        found: { files: quota.filesFound, bytes: quota.bytesFound },
      });
      if (repair)
        await tx.execute(
          sql`update pangu.quotas set files = ${quota.filesFound}, bytes = ${quota.bytesFound} where directory = ${directory}`,
        );
    });
  }
  return { checked: all.length, drifted };
}

/** All quotas that apply to a path: its own, if it has one, then those of the directories above, nearest first. */
export async function quotasOf({ db }: MasterContext, { path }: { path: string }): Promise<{ quotas: Quota[] }> {
  const { id } = await findInode(db, path);
  const found = await rows<QuotaRow & { path: string }>(
    db,
    sql`
      select pangu.path_of(q.directory) as path, ${QUOTA_COLUMNS}
      from pangu.quotas_above(${id}) as above (directory) join pangu.quotas q on q.directory = above.directory`,
  );
  const quotas = found.map(({ directory: _, ...quota }) => quota);
  return { quotas: quotas.sort((a, b) => b.path.length - a.path.length) };
}
