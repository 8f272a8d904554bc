import { sql } from 'drizzle-orm';
import { PanguError } from '../../contract.ts';
import type { MasterContext } from '../context.ts';
import { sealOpenLogChunks } from '../logs/end-open-logs.ts';
import { updateInode } from '../tree/inodes.ts';

/** This file has the master's RPC methods that change one attribute of a file or directory (a row of `pangu.inodes`). */
export async function setTimes({ db }: MasterContext, { path, modifiedAtMs }: { path: string; modifiedAtMs: number }) {
  await updateInode(
    db,
    path,
    (inode) => sql`update pangu.inodes set modified_at = to_timestamp(${modifiedAtMs / 1000}::float8) where id = ${inode.id} returning id`,
  );
  return {};
}

export async function setOwner({ db }: MasterContext, { path, owner }: { path: string; owner: string }) {
  await updateInode(db, path, (inode) => sql`update pangu.inodes set owner = ${owner} where id = ${inode.id} returning id`);
  return {};
}

/** Only stores the wanted number. The control loop then creates or removes replicas of sealed chunks. */
export async function setReplicas(context: MasterContext, { path, replicas }: { path: string; replicas: number }) {
  let file = '';
  await updateInode(context.db, path, (inode) => {
    file = inode.id;
    if (inode.type === 'directory') throw new PanguError('EISDIR', `${path} is a directory`);
    return sql`update pangu.inodes set replicas = ${replicas} where id = ${inode.id} returning id`;
  });
  await sealOpenLogChunks(context, sql`c.file = ${file}`, `the wanted number of replicas is now ${replicas}`);
  return {};
}

export async function setChunkBytes({ db }: MasterContext, { path, chunkBytes }: { path: string; chunkBytes: number }) {
  await updateInode(db, path, (inode) => {
    if (inode.type === 'file') throw new PanguError('ENOTDIR', `${path} is a file: the size of its chunks cannot be changed`);
    return sql`update pangu.inodes set chunk_bytes = ${chunkBytes} where id = ${inode.id} returning id`;
  });
  return {};
}
