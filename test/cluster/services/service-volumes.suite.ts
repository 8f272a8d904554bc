import { mkdir, readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { clusterLayoutOf } from '../../../infra/directory/layout.ts';
import { packDirectory, uploadPackage } from '../../../services/dayu/client.ts';
import { resultOf, type TestCluster } from '../../helpers/cluster.ts';
import { removeHello } from '../../helpers/hello-service.ts';
import { askKeeper, KEEPER, type Kept } from '../../helpers/keeper-service.ts';
import { feitian } from '../../infra/feitian.ts';

const WAIT = { timeout: 90_000, interval: 200 };

/** A service whose instances keep data, in a cluster that loses a node. */
export const serviceVolumesSuite = (cluster: () => TestCluster) =>
  describe('the volume of a service', () => {
    let test: TestCluster;

    beforeAll(async () => {
      test = cluster();
      const directory = join(test.dir, 'keeper');
      await mkdir(directory);
      const web = {
        command: ['node', 'keeper.mjs'],
        ports: { http: 0 },
        health: { http: { port: 'http' } },
        instances: 1,
        volumes: { data: { copyEveryMs: 1_000 } },
      };
      await writeFile(join(directory, 'dayu.json'), JSON.stringify({ name: 'hello', version: '5.0.0', roles: { web } }));
      await writeFile(join(directory, 'keeper.mjs'), KEEPER);
      const { digest, bytes, descriptor } = await packDirectory(directory).then(async (packed) => {
        await uploadPackage(test.pangu, packed);
        return packed;
      });
      await test.dayuMaster.registerRelease({ descriptor, digest, bytes });
      expect(await resultOf(await test.rollOut('5.0.0'))).toMatchObject({ outcome: 'done' });
    });
    afterAll(() => removeHello(test));

    /** What the instances answer that can be reached. */
    const ask = async (line?: string): Promise<Kept[]> => {
      const { children } = await test.nuwa.list('/services/hello-web');
      const answers = await Promise.all(
        children.map(({ value }) => askKeeper(JSON.parse(Buffer.from(value).toString()).address, line).catch(() => [])),
      );
      return answers.flat();
    };
    const volumes = async (): Promise<{ node: string; copies: { data?: { bytes: number } } }[]> =>
      JSON.parse((await feitian(['dayu', 'volumes', 'hello', '--json', '--dir', test.dir])).stdout);

    it('moves with the instance when its node is lost, and does not come back with the node', async () => {
      const [first] = await ask('kept');
      await expect.poll(volumes, WAIT).toMatchObject([{ node: first!.node, copies: { data: { bytes: 'kept\n'.length } } }]);
      const startedMs = performance.now();
      await test.cluster.holdNode(first!.node);
      await expect.poll(async () => (await ask()).filter(({ node }) => node !== first!.node), WAIT).toMatchObject([{ lines: ['kept'] }]);
      console.log(`the volume was in use elsewhere after ${Math.round(performance.now() - startedMs)} ms`);
      const [second] = await ask('newer');

      await test.cluster.releaseNode(first!.node);
      const onLostNode = join(clusterLayoutOf(test.dir).dataOf('tubo', first!.node), 'services/hello/volumes/web');
      await expect.poll(() => readdir(onLostNode), WAIT).toEqual(['1.old']);
      expect(await ask()).toMatchObject([{ lines: ['kept', 'newer'], node: second!.node }]);
      expect(await volumes()).toMatchObject([{ node: second!.node }]);
    });
  });
