import fc from 'fast-check';
import { afterEach, expect, test } from 'vitest';
import { roleGrants } from '../../../infra/roles/role-grants.ts';
import { ignoreCodes } from '../../../services/base/errors.ts';
import { CompactedError, type NuwaClient } from '../../../services/nuwa/contract.ts';
import { revoke } from '../../../services/zhongkui/client.ts';
import { eventually } from '../../helpers/eventually.ts';
import { seeds } from '../../helpers/seeds.ts';
import { can, HOUR_MS } from '../zhongkui/stage.ts';
import { startGuardedNuwa } from './guarded-server.ts';
import { Harness } from './harness.ts';

let harness = new Harness();
afterEach(async () => {
  await harness.close();
  harness = new Harness();
});

const VALUE = Buffer.from('value');
const NODE = roleGrants('tubo', 'local');

/** The paths that a recursive watch reports, until it reports `last`. */
async function watchedPaths(nuwa: NuwaClient, afterRevision: number | undefined, last: string): Promise<string[]> {
  const paths: string[] = [];
  for await (const { path } of nuwa.watch('/', { recursive: true, afterRevision })) {
    paths.push(path);
    if (path === last) break;
  }
  return paths;
}

test('a watch of the root shows /zhongkui only to those who may read it, in earlier and in later changes', async () => {
  const { admin, connectWith, server } = await startGuardedNuwa(harness);
  const node = await connectWith(NODE);
  await admin.create('/zhongkui/earlier', VALUE, { parents: true });
  const waiting = server.group.events.revision;
  const watches = [watchedPaths(node, 0, '/last'), watchedPaths(admin, 0, '/last')];
  await eventually(async () => expect((await node.list('/')).revision).toBe(waiting));
  for (const path of ['/zhongkui/later', '/zhongkui-not', '/last']) await admin.create(path, VALUE);
  expect(await Promise.all(watches)).toEqual([
    ['/zhongkui-not', '/last'],
    ['/zhongkui', '/zhongkui/earlier', '/zhongkui/later', '/zhongkui-not', '/last'],
  ]);
});

test('a listing of the root leaves out /zhongkui, so a watch that fell behind gets a snapshot of the rest', async () => {
  const { admin, connectWith } = await startGuardedNuwa(harness, { ring: { eventsMax: 2, bytesMax: 1_000 } });
  const node = await connectWith(NODE);
  for (const path of ['/zhongkui', '/zhongkui/key', '/a', '/zz']) await admin.create(path, VALUE);
  expect((await node.list('/')).children.map(({ path }) => path)).toEqual(['/a', '/zz']);
  expect((await admin.list('/')).children.map(({ path }) => path)).toEqual(['/a', '/zhongkui', '/zz']);
  const error = await watchedPaths(node, 0, '/zz').catch((thrown) => thrown);
  expect(error).toBeInstanceOf(CompactedError);
  expect((error as CompactedError).snapshot.nodes.map(({ path }) => path)).toEqual(['/', '/a', '/zz']);
});

test('a poll that waits shows nothing after its key is revoked, and skips nothing for the next key', async () => {
  const { admin, stage, guard, rpcOf, server } = await startGuardedNuwa(harness);
  const key = await stage.issued({ capabilities: [can('nuwa://local/a', 'read')] });
  const adminKey = await stage.issued();
  const watchCount = async (): Promise<number> => (await rpcOf(adminKey).status({})).watches;
  await eventually(async () => expect(await watchCount()).toBe(1)); // the guard's own
  const afterRevision = server.group.events.revision;
  const polled = rpcOf(key).poll({ path: '/a', recursive: true, afterRevision, waitMs: 20_000 }, { timeoutMs: 30_000 });
  await eventually(async () => expect(await watchCount()).toBe(2));
  await revoke(admin, { of: key.id, reason: 'lost', expiresAtMs: Date.now() + HOUR_MS });
  await eventually(() => expect(guard.revocations.check([key.id]).isRevoked).toBe(true));
  await admin.create('/a', VALUE);
  expect(await polled).toEqual({ events: [], revision: afterRevision });
});

test('whatever rights a key has, polls and listings show only nodes that it can get', async () => {
  const { admin, stage, rpcOf } = await startGuardedNuwa(harness);
  const paths = ['/a', '/a/b', '/a/zhongkui', '/zhongkui', '/zhongkui/a', '/zhongkui/a/b', '/zhongkui/b', '/zhongkuia'];
  for (const path of paths) await admin.create(path, VALUE);
  const resources = ['nuwa://local/', 'nuwa://local/a', 'nuwa://local/zhongkui', 'zhongkui://local/', 'zhongkui://local/a'];
  const right = fc.tuple(fc.constantFrom(...resources), fc.constantFrom('read' as const, 'write' as const));
  const denied = ignoreCodes('PermissionDenied');
  await fc.assert(
    fc.asyncProperty(fc.array(right, { minLength: 1, maxLength: 4 }), async (rights) => {
      const rpc = rpcOf(await stage.issued({ capabilities: rights.map((each) => can(...each)) }));
      const shown = new Set<string>();
      for (const path of ['/', ...paths]) {
        const polled = await rpc.poll({ path, recursive: true, afterRevision: 0, waitMs: 0 }).catch(denied);
        const listed = await rpc.list({ path }).catch(denied);
        for (const each of [...(polled?.events ?? []), ...(listed?.children ?? [])]) shown.add(each.path);
      }
      const readable: string[] = [];
      for (const path of paths) if (await rpc.get({ path }).catch(denied)) readable.push(path);
      expect([...shown].sort()).toEqual(readable);
    }),
    { numRuns: seeds(80), examples: [[[['nuwa://local/', 'read']]]] },
  );
});
