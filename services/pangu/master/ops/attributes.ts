/** A master's RPC methods for the extended attributes of files and directories. `transactOnce` makes a retried request take effect only once. */
import { sql } from 'drizzle-orm';
import { inTransaction, rows } from '../../../base/database.ts';
import { PanguError } from '../../contract.ts';
import { checkAttribute, checkAttributesTotal } from '../../core/attributes.ts';
import type { MasterContext } from '../context.ts';
import { REQUEST_KEEP_MS, transactOnce } from '../once.ts';
import { findInode } from '../tree/inodes.ts';

export async function attributes({ db }: MasterContext, { path }: { path: string }) {
  const { id } = await findInode(db, path);
  const found = await rows<{ name: string; value: Uint8Array }>(
    db,
    sql`select name, value from pangu.attributes where inode = ${id} order by name`,
  );
  return { attributes: found.map(({ name, value }) => ({ name, value: new Uint8Array(value) })) };
}

export async function setAttribute({ db }: MasterContext, request: { path: string; name: string; value: Uint8Array }) {
  const { path, name } = request;
  checkAttribute(name, request.value);
  const value = Buffer.from(request.value);
  await inTransaction(db, async (tx) => {
    const { id } = await findInode(tx, path);
    // Lock the row, so that two concurrent calls cannot exceed the limit together.
    const locked = await rows(tx, sql`select id from pangu.inodes where id = ${id} for no key update`);
    if (locked.length === 0) throw new PanguError('ENOENT', `${path} does not exist`);
    const [others] = await rows<{ bytes: number }>(
      tx,
      sql`
        select coalesce(sum(octet_length(name) + octet_length(value)), 0)::bigint as bytes
        from pangu.attributes where inode = ${id} and name <> ${name}`,
    );
    checkAttributesTotal(others!.bytes, name, value, path);
    await tx.execute(sql`
      insert into pangu.attributes (inode, name, value) values (${id}, ${name}, ${value}::bytea)
      on conflict (inode, name) do update set value = excluded.value`);
  });
  return {};
}

export async function removeAttribute({ db }: MasterContext, { requestId, path, name }: { requestId: string; path: string; name: string }) {
  checkAttribute(name, new Uint8Array());
  await transactOnce(db, requestId, REQUEST_KEEP_MS, async (tx) => {
    const { id } = await findInode(tx, path);
    const removed = await rows(tx, sql`delete from pangu.attributes where inode = ${id} and name = ${name} returning name`);
    if (removed.length === 0) throw new PanguError('ENODATA', `${path} has no attribute "${name}"`);
  });
  return {};
}
