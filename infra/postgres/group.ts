/** Reads the state of the cluster's own database, which works on any host and needs no password, and gives orders to its Patroni. */
import { ignoreCodes } from '../../services/base/errors.ts';
import { PORTS } from '../../services/hosts/contract.ts';
import { GUESTS_PATH, type NuwaClient } from '../../services/nuwa/contract.ts';
import { groupOf, type PatroniStatus, type PostgresGroup } from '../../services/postgres/core/group.ts';
import { createApiClient, PATRONI_USER } from '../../services/rds/keeper/patroni-process.ts';
import type { Host } from '../directory/host-file.ts';
import { postgresPassword } from './on-host.ts';

/** Patroni's name for the group. Those of RDS end in a version. */
export const SCOPE = 'feitian';
const ANSWER_MS_MAX = 3_000;

type Reader = Pick<NuwaClient, 'get'>;

/** The text of one of Patroni's nodes; empty if it does not exist. `initialize` has the database's system identifier. */
export async function readPatroniNode(nuwa: Reader, name: 'sync' | 'config' | 'initialize'): Promise<string> {
  const node = await nuwa.get(`${GUESTS_PATH}/${SCOPE}/${name}`).catch(ignoreCodes('NoNode'));
  return Buffer.from(node?.value ?? []).toString();
}

/** Undefined if that host's Patroni does not answer. */
export async function askPatroni(address: string, caFile: string): Promise<PatroniStatus | undefined> {
  const call = await createApiClient(
    { api: { connect_address: `${address}:${PORTS.patroni}` }, tls: { caFile } },
    AbortSignal.timeout(ANSWER_MS_MAX),
  );
  return await call('GET', '/primary')
    .then(({ status, answer }): PatroniStatus => ({ ...JSON.parse(answer), isPrimary: status === 200 }))
    .catch(() => undefined);
}

/** Calls this host's Patroni with its password. Rejects unless the call succeeds. */
export async function callPatroni(
  { member, layout }: Pick<Host, 'member' | 'layout'>,
  method: string,
  path: string,
  body?: object,
  timeoutMs = 10_000,
): Promise<{ status: number }> {
  const target = {
    api: { connect_address: `${member.address}:${PORTS.patroni}` },
    passwords: { patroni: postgresPassword(layout, PATRONI_USER) },
    tls: layout,
  };
  const { status, answer } = await (await createApiClient(target, AbortSignal.timeout(timeoutMs)))(method, path, body);
  if (status >= 300) throw new Error(`Patroni says: ${answer}`);
  return { status };
}

/** Errors: those of Nuwa. */
export async function readPostgresGroup({ control, layout }: Pick<Host, 'control' | 'layout'>, nuwa: Reader): Promise<PostgresGroup> {
  const [statuses, sync, config] = await Promise.all([
    Promise.all(control.map(async ({ name, address }) => [name, await askPatroni(address, layout.caFile)] as const)),
    readPatroniNode(nuwa, 'sync'),
    readPatroniNode(nuwa, 'config'),
  ]);
  return groupOf(new Map(statuses), JSON.parse(sync || '{}'), JSON.parse(config || '{}').synchronous_mode_strict === true);
}
