import { beforeAll, describe, expect, it } from 'vitest';
import type { ClusterHandle, ClusterInfo } from '../../../infra/cluster/launch.ts';
import { joinAsAdmin } from '../../helpers/cluster.ts';
import { feitian } from '../../infra/feitian.ts';

const SERVERS = ['nuwa-1', 'nuwa-2', 'nuwa-3'];
const STANDING = 20;

type Member = Awaited<ReturnType<typeof joinAsAdmin>>;

/** For a cluster with three Nuwa servers. @returns the test for after its next start */
export function nuwaRestartsSuite(cluster: () => ClusterHandle): () => void {
  let kept: { nuwa: ClusterInfo['nuwa']; revision: number };
  const join = (): Promise<Member> => joinAsAdmin(cluster().info, 'test');

  describe('a group of Nuwa servers', () => {
    beforeAll(async () => {
      const member = await join();
      const { revision } = await member.nuwa.create('/kept/here', Buffer.from('this'), { parents: true });
      kept = { nuwa: cluster().info.nuwa, revision };
      await member.leave();
    });

    it('loses no registration and fails no call while its servers are restarted one after another', async () => {
      const [holder, busy, watcher] = await Promise.all([join(), join(), join()]);
      const info = { address: 'tcp://127.0.0.1:9' };
      for (let i = 0; i < STANDING; i++) await holder.nuwa.register('standing', `s-${i}`, info);
      const { revision, children: standing } = await watcher.nuwa.list('/services/standing');
      const over = new AbortController();

      const gone: string[] = [];
      const watching = (async () => {
        const options = { recursive: true, afterRevision: revision, signal: over.signal };
        for await (const event of watcher.nuwa.watch('/services/standing', options)) if (event.kind === 'deleted') gone.push(event.path);
      })();
      let registrations = 0;
      const working = (async () => {
        while (!over.signal.aborted) {
          const name = `b-${registrations++}`;
          const registration = await busy.nuwa.register('busy', name, info);
          expect((await busy.nuwa.get(`/services/busy/${name}`)).creator).toBe('test');
          await registration.unregister();
        }
      })();

      for (const id of SERVERS) {
        const { pid } = (await cluster().refresh()).processes.find(({ instance }) => instance === id)!;
        process.kill(pid, 'SIGTERM');
        expect(await cluster().awaitRestart('nuwa', id, pid)).toMatchObject({ instance: id, state: 'ready' });
      }
      over.abort();
      await Promise.all([working, watching]);
      expect(registrations).toBeGreaterThan(10);
      expect(gone).toEqual([]);
      const { children } = await watcher.nuwa.list('/services/standing');
      expect(children.map(({ path, createRevision }) => [path, createRevision])).toEqual(
        standing.map(({ path, createRevision }) => [path, createRevision]),
      );
      await Promise.all([holder, busy, watcher].map((member) => member.leave()));
    });
  });
  return () =>
    it('has Nuwa at the same addresses, with what it acknowledged', async () => {
      expect(cluster().info.nuwa).toEqual(kept.nuwa);
      const { code, stdout } = await feitian(['nuwa', 'get', '/kept/here', '--json', '--dir', cluster().dir]);
      expect(code).toBe(0);
      expect(JSON.parse(stdout)).toMatchObject({ value: 'this', createRevision: kept.revision });
    });
}
