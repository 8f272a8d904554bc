import type { TestHost } from '../test-host.ts';
import type { Clients } from './clients.ts';
import { Ledger, type Load } from './load.ts';

export async function sqlLoad(clients: Clients): Promise<Load> {
  const ledger = new Ledger();
  await clients.sql(clients.present[0]!, 'create table numbers (id integer)');
  const read = async (host: TestHost): Promise<number[]> =>
    (await clients.sql<{ id: number }>(host, 'select id from numbers')).map(({ id }) => id);
  const verify = async (host: TestHost): Promise<number> => (await ledger.check(() => read(host))).length;
  return {
    name: 'SQL',
    kind: 'requests',
    pauseMs: 30_000,
    async step(host) {
      await ledger.write((id) => clients.sql(host, `insert into numbers values (${id})`));
      await verify(host);
    },
    verify,
  };
}
