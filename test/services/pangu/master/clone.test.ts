import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { newId } from '../../../../services/base/ids.ts';
import type { CallContext } from '../../../../services/kuafu/contract.ts';
import { type Caller, NOBODY } from '../../../../services/kuafu/guard-contract.ts';
import { collectOnce } from '../../../../services/pangu/master/background/garbage.ts';
import type { MasterContext } from '../../../../services/pangu/master/context.ts';
import { masterHandlers } from '../../../../services/pangu/master/handlers.ts';
import { randomMethods } from '../../../../services/pangu/random-contract.ts';
import { type TestMetadata, withMetadata } from '../../../helpers/pangu-metadata.ts';

type Clone = (request: { node: string; chunks: unknown[] }) => Promise<{ failed: never[] }>;

const as = (caller: Caller): CallContext => ({ caller }) as CallContext;
const ANYBODY = as(NOBODY);
const succeed: Clone = async () => ({ failed: [] });

function callerWho(...may: string[]): CallContext {
  const refusal = (operation: string, resource: string) => (may.includes(operation) && resource !== 'pangu://test/' ? undefined : 'no');
  return as({ name: 'user/a', key: 'k', token: 't', ended: () => undefined, refusal });
}

describe('a master that clones a file', () => {
  let metadata: TestMetadata;
  beforeAll(async () => {
    metadata = await withMetadata();
  });
  afterAll(() => metadata?.stop());

  function handlersWith(randomClone: Clone): ReturnType<typeof masterHandlers> {
    const server = { randomMake: async () => ({}), randomClone } as unknown as ReturnType<MasterContext['chunkServerAt']>;
    return masterHandlers({ ...metadata.context, chunkServerAt: () => server });
  }

  /** An open file with one chunk on all four nodes. */
  async function openSource(minReplicas = 1): Promise<{ file: string; epoch: number; to: string; parents: boolean }> {
    const [handlers, file] = [handlersWith(succeed), newId('f')];
    const options = { mode: 'wx', chunkBytes: 65_536, replicas: 4, minReplicas, parents: false } as const;
    const { epoch } = await handlers.randomCreate({ file, path: `/${file}`, ...options }, ANYBODY);
    await handlers.randomAllocate({ file, epoch, index: 0 }, ANYBODY);
    return { file, epoch, to: `/${file}-clone`, parents: false };
  }

  it('needs the rights to read the source and to write the target, and to write the source if it is open', async () => {
    const [handlers, request] = [handlersWith(succeed), await openSource()];
    const denied = { code: 'PermissionDenied' };
    await expect(handlers.randomClonePrepare(request, callerWho('read'))).rejects.toMatchObject(denied);
    await handlers.randomCommit({ ...request, size: 1, close: true }, ANYBODY);
    const closed = { ...request, epoch: undefined };
    await expect(handlers.randomClonePrepare(closed, callerWho('write'))).rejects.toMatchObject(denied);
    const { clone } = await handlers.randomClonePrepare(closed, callerWho('read'));
    expect(await handlers.randomClonePublish({ ...closed, clone }, callerWho('write'))).toMatchObject({ owner: 'user/a' });
    for (const { access } of [randomMethods.randomClonePrepare, randomMethods.randomClonePublish]) {
      const { operation, on } = access as { operation: string; on(request: unknown, cluster: string): string };
      expect([operation, on(request, 'test')]).toEqual(['write', `pangu://test${request.to}`]);
    }
  });

  it('fails if a chunk would have fewer replicas than the file needs', async () => {
    const handlers = handlersWith((request) => (request.node === 'n2' ? Promise.reject(new Error('broken')) : succeed(request)));
    await expect(handlers.randomClonePrepare(await openSource(4), ANYBODY)).rejects.toThrow(/needs at least 4; n2: broken/);
  });

  it('refuses a writer that loses the file meanwhile', async () => {
    const request = await openSource();
    const handlers = handlersWith(async (asked) => {
      await metadata.context.db.execute(`update pangu.inodes set epoch = 2 where id = '${request.file}'`);
      return succeed(asked);
    });
    await expect(handlers.randomClonePrepare(request, ANYBODY)).rejects.toMatchObject({ code: 'ESTALE' });
  });

  it('publishes a clone once, and collects one whose client never came back', async () => {
    const [handlers, request] = [handlersWith(succeed), await openSource()];
    const [kept, left] = [await handlers.randomClonePrepare(request, ANYBODY), await handlers.randomClonePrepare(request, ANYBODY)];
    await collectOnce(metadata.context, 0);
    for (let i = 0; i < 2; i++)
      expect(await handlers.randomClonePublish({ ...request, ...kept }, ANYBODY)).toMatchObject({ id: kept.clone });
    await metadata.context.db.execute(`update pangu.inodes set deleted_at = deleted_at - interval '1 minute'`);
    await expect(handlers.randomClonePublish({ ...request, ...left, to: '/late' }, ANYBODY)).rejects.toMatchObject({ code: 'EIO' });
    await collectOnce(metadata.context, 0);
    expect(await metadata.count('inodes', 'deleted_at is not null')).toBe(0);
  });
});
