/** `rds url --direct`: URLs that list the instances of a database, for clients that find the primary by themselves. */
import { Keepers, type Login } from '../../../services/rds/client.ts';
import { directUrls } from '../../../services/rds/login.ts';
import type { ClusterConnection } from '../../connect/cluster.ts';

export async function directAddress(connection: ClusterConnection, login: Login): Promise<{ name: string; url: string; jdbcUrl: string }> {
  const { name, nodes, pool } = login.database;
  const instances = (await new Keepers(connection).instances(login.database)).filter(({ node }) => nodes.includes(node));
  if (instances.length === 0) throw new Error(`no instance of ${name} answers; see: feitian rds status ${name}`);
  // The primary comes first, which saves clients a connection to each standby.
  instances.sort((a, b) => Number(b.state === 'primary') - Number(a.state === 'primary'));
  const addresses = instances.flatMap(({ address }) => address ?? []);
  if (addresses.length < instances.length)
    throw new Error(`the instances of ${name} run an earlier version of Feitian; first run: feitian rds restart ${name}`);
  const missing = nodes.filter((node) => !instances.some((each) => each.node === node));
  const notes = [
    'an instance gets another port when it is restarted or moved, so get this address again each time that your program starts',
    ...missing.map((node) => `the instance on ${node} does not answer, and is not listed`),
    ...(pool ? ['this address does not use the pool'] : []),
  ];
  for (const note of notes) process.stderr.write(`feitian: ${note}\n`);
  return { name, ...directUrls(login, addresses) };
}
