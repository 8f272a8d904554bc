import { join } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import { silentLogger } from '../../../../services/base/log.ts';
import { currentServers } from '../../../../services/nuwa/client.ts';
import { startNuwa } from '../../../../services/nuwa/server.ts';
import { eventually } from '../../../helpers/eventually.ts';
import { Harness, leaderOf } from '../harness.ts';

const harness = new Harness();
afterEach(() => harness.close());

test('running and later clients outlive all the servers that they were given, and forget a removed one', async () => {
  const members = await harness.places(3);
  const servers = await Promise.all(
    members.map(({ id, address: listen }) =>
      startNuwa(
        { cluster: 'test', dataDir: join(harness.dir, id), listen, nuwaServer: { id, members, announcesMembers: true } },
        { log: silentLogger },
      ),
    ),
  );
  for (const server of servers) harness.onClose(() => server.stop());
  const leader = await leaderOf(servers);
  const given = servers.find((server) => server !== leader)!;
  const running = await harness.client(given.address, { ttlMs: 1_500 });

  await given.stop();
  await running.create('/still', new Uint8Array(0));
  const later = await harness.client(given.address);
  expect((await later.get('/still')).path).toBe('/still');
  await leader.group.changeMembers({ kind: 'remove', id: given.group.id });
  await eventually(() => expect(currentServers([given.address])).not.toContain(given.address));
});
