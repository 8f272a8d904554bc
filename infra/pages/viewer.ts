import type { Client } from '@temporalio/client';
import { silentLogger } from '../../services/base/log.ts';
import { MINUTE_MS } from '../../services/base/units.ts';
import { createKuafuClient } from '../../services/kuafu/client.ts';
import { nuwaResolver } from '../../services/nuwa/client.ts';
import type { NuwaClient } from '../../services/nuwa/contract.ts';
import type { RoleConfig } from '../../services/roles/config-contract.ts';
import { createKeyPair, identityOf, isNarrower, teamOf } from '../../services/zhongkui/client.ts';
import type { Capability } from '../../services/zhongkui/contract.ts';
import { type ClusterInfo, readClusterInfo } from '../directory/cluster-file.ts';
import { pagesRights } from '../roles/pages-role.ts';
import type { Author } from '../temporal/gate-contract.ts';
import { guardClient } from '../temporal/guard-client.ts';
import type { Report } from '../temporal/workflow-access.ts';
import type { Viewer } from './contract.ts';

/** What the role that serves the pages has. */
export interface PagesHost {
  config: RoleConfig;
  nuwa: NuwaClient;
  client: Client;
}

export interface Person {
  author: Author;
  /** Writes to the audit log. */
  report: Report;
}

const REQUEST_MS_MAX = 2 * MINUTE_MS;

/** Runs `use` with the person's rights to read. Without a person, everything can be read. */
export async function withViewer<T>(
  host: PagesHost,
  person: Person | undefined,
  signal: AbortSignal,
  use: (viewer: Viewer) => Promise<T>,
): Promise<T> {
  const { config, nuwa } = host;
  const all = pagesRights((scheme) => `${scheme}://${config.cluster}/`);
  const rights = (person?.author.capabilities ?? all)
    .flatMap((right): Capability[] => (right.operations.includes('read') ? [{ ...right, operations: ['read'] }] : []))
    .filter((right) => isNarrower(right, all));
  const cluster = await clusterOf(config, person !== undefined);
  const kuafu = createKuafuClient({
    resolver: nuwaResolver(nuwa, { cluster: cluster.name, log: silentLogger }),
    identity: await delegatedIdentity(config, person?.author.name ?? 'pages', rights),
    log: silentLogger,
  });
  const client = person ? guardClient(host.client, person.author, person.report) : host.client;
  const viewer = { cluster, nuwa, kuafu, client, rights, team: teamOf(rights), signal };
  try {
    return await client.withDeadline(Date.now() + REQUEST_MS_MAX, () => client.withAbortSignal(signal, () => use(viewer)));
  } finally {
    await kuafu.close();
  }
}

async function delegatedIdentity({ identity }: RoleConfig, name: string, capabilities: Capability[]) {
  if (!identity) return undefined;
  const keyPair = createKeyPair();
  const suffix = name.replace(/[^\w@+=.-]/g, ':').slice(0, 128);
  const { token } = await identity.delegate({ holder: keyPair, name: `${identity.name}/${suffix}`, capabilities, ttlMs: REQUEST_MS_MAX });
  return identityOf({ keyPair, token });
}

/** A role that was started by hand may have no cluster.json, and then its pages lack some links. */
async function clusterOf({ cluster: name, temporal }: RoleConfig, isBehindGate: boolean): Promise<ClusterInfo> {
  const dir = process.env.FEITIAN_DIR;
  const info = dir ? await readClusterInfo(dir).catch(() => undefined) : undefined;
  const { address, namespace } = temporal!;
  const unused = { postgres: { url: '' }, nuwa: { kuafu: [], zookeeper: [] }, nodes: [], processes: [], admin: { keyFile: '' } };
  // A session belongs to the address at which the browser has reached the gate, so links to the Web UI are relative.
  return {
    ...unused,
    name,
    pages: info?.pages,
    secure: info?.secure,
    requireSubmitter: info?.requireSubmitter,
    grafana: info?.grafana,
    temporal: { address, namespace, ui: isBehindGate ? '..' : info?.temporal.ui },
  };
}
