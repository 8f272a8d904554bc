import { createRequire } from 'node:module';
import { expect } from 'vitest';
import { eventually } from './eventually.ts';
import type { TestHost } from './test-host.ts';

/** Only a primary assigns transaction ids, and only without a proxy does Postgres see the client's own port. */
const CLIENT = `const client = new (require("${createRequire(import.meta.url).resolve('pg')}").Client)(process.argv[1]);
client.connect().then(() => client.query("select txid_current(), inet_client_port() as port")).then(({ rows: [{ port }] }) => {
  const { authorized, localPort } = client.connection.stream;
  console.log(JSON.stringify({ authorized, isBypassed: port === localPort }));
  client.end();
})`;

/** Checks that libpq finds the primary with `directUrl`, and `pg` on each host at the address of bound programs. */
export async function expectPrimaryPastRouter(hosts: readonly TestHost[], database: string, directUrl: string): Promise<void> {
  const bound = new URL(await hosts[0]!.feitian('rds', 'url', database));
  bound.hostname = '127.0.0.1';
  const ask = async (host: TestHost): Promise<void> =>
    expect(JSON.parse(await host.shell(`'${process.execPath}' -e '${CLIENT}' '${bound}'`))).toEqual({ authorized: true, isBypassed: true });
  await Promise.all([
    eventually(() => hosts[0]!.shell(`psql '${directUrl}' -Xc 'select txid_current()'`), 60_000, 1_000),
    ...hosts.map((host) => eventually(() => ask(host), 60_000, 1_000)),
  ]);
}
