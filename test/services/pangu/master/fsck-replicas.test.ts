import { sql } from 'drizzle-orm';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { MasterContext } from '../../../../services/pangu/master/context.ts';
import { fsckChunks } from '../../../../services/pangu/master/ops/fsck.ts';
import { type TestMetadata, withMetadata } from '../../../helpers/pangu-metadata.ts';

let metadata: TestMetadata;
beforeAll(async () => {
  metadata = await withMetadata();
});
afterAll(() => metadata.stop());

interface Asked {
  node: string;
  chunks: { chunk: string }[];
}

/** Chunk servers that have lost every chunk they are asked for. */
function emptyServers(onAsked: (node: string) => Promise<unknown> = async () => {}): MasterContext {
  const inspect = async ({ node, chunks }: Asked) => {
    await onAsked(node);
    return { problems: chunks.map(({ chunk }) => ({ chunk, code: 'NoChunk', reason: 'it is gone' })) };
  };
  return { ...metadata.context, chunkServerAt: () => ({ inspect }) as never };
}

const kinds = async (context: MasterContext, path = '/file'): Promise<string[]> =>
  (await fsckChunks(context, { path, limit: 10, verify: false })).problems.map(({ kind }) => kind).sort();

it('a replica that is not found is a problem only if the tables still name it afterwards', async () => {
  const file = await metadata.file('/file', { length: 100 });
  expect(await kinds(emptyServers())).toEqual(['missing', 'missing', 'missing', 'unavailable']);
  const removeChunks = () =>
    metadata.context.db.execute(
      sql`with gone as (delete from pangu.chunks where file = ${file} returning id) delete from pangu.replicas where chunk in (select id from gone)`,
    );
  expect(await kinds(emptyServers(removeChunks))).toEqual([]);
});

it('a chunk is under-replicated if a lost replica is dropped during the check', async () => {
  const file = await metadata.file('/dropped', { length: 100 });
  const ofFile = sql`chunk in (select id from pangu.chunks where file = ${file})`;
  let lost: string | undefined;
  const inspect = async ({ node, chunks }: Asked) => {
    if (node !== (lost ??= node)) return { problems: [] };
    await metadata.context.db.execute(sql`delete from pangu.replicas where node = ${node} and ${ofFile}`);
    return { problems: chunks.map(({ chunk }) => ({ chunk, code: 'NoChunk', reason: 'it is gone' })) };
  };
  expect(await kinds({ ...metadata.context, chunkServerAt: () => ({ inspect }) as never }, '/dropped')).toContain('under');
});

it('a server that did not answer is named, and not asked for the next page', async () => {
  await metadata.file('/other', { length: 100 });
  const asked: string[] = [];
  const context = emptyServers(async (node) => {
    asked.push(node);
    throw new Error('no answer');
  });
  const page = await fsckChunks(context, { path: '/other', limit: 10, verify: false });
  expect(page.problems.map(({ kind }) => kind)).toEqual(['unverified', 'unverified', 'unverified']);
  expect([...page.silent!].sort()).toEqual([...asked].sort());
  const next = await fsckChunks(context, { path: '/other', limit: 10, verify: false, silent: page.silent });
  expect(next.problems).toEqual([]);
  expect(asked).toHaveLength(3);
});
