import { chmod, mkdtemp, rm } from 'node:fs/promises';
import type { Client } from '@temporalio/client';
import { deleteClusterData } from '../../infra/cluster/launch.ts';
import { connectClient } from '../../infra/temporal/connect.ts';
import { type Ended, feitian } from '../infra/feitian.ts';
import { openCluster, type TestCluster } from './cluster.ts';

export interface Member {
  /** What `key create --team` has printed. */
  variables: Record<string, string>;
  apiKey: string;
  /** A plain client of the gate. */
  temporal: Client;
  feitian(...args: string[]): Promise<Ended>;
}

/** A cluster of `up --secure`. Ann is a member of `sales`, and Bob of `ads`. The other clients are the administrator's. */
export interface SecureCluster extends TestCluster {
  ann: Member;
  bob: Member;
  addMember(name: string, team: string): Promise<Member>;
}

export async function openSecureCluster(options: Parameters<typeof openCluster>[0] = {}): Promise<SecureCluster> {
  // The sandbox has a /tmp of its own.
  const dir = await mkdtemp('/var/tmp/feitian-test-');
  await chmod(dir, 0o711);
  const test = await openCluster({ nodes: 1, cpuPerNode: 8, ...options, dir, secure: true });
  const clients: Client[] = [];

  async function addMember(name: string, team: string): Promise<Member> {
    const { code, stdout, stderr } = await feitian(['key', 'create', name, '--team', team, '--json'], { FEITIAN_DIR: dir });
    if (code !== 0) throw new Error(stderr);
    const { variables } = JSON.parse(stdout);
    const apiKey = `${variables.AWS_ACCESS_KEY_ID}:${variables.AWS_SECRET_ACCESS_KEY}`;
    const { address, namespace, ca } = test.cluster.info.temporal;
    const temporal = await connectClient({ address, namespace, apiKey, tls: { caFile: ca! } });
    clients.push(temporal);
    return { variables, apiKey, temporal, feitian: (...args) => feitian(args, { FEITIAN_DIR: dir, ...variables }) };
  }

  async function stop(): Promise<void> {
    await Promise.all(clients.map(({ connection }) => connection.close()));
    await test.stop();
    await deleteClusterData(dir);
    await rm(dir, { recursive: true, force: true });
  }

  const [ann, bob] = await Promise.all([addMember('ann', 'sales'), addMember('bob', 'ads')]);
  return { ...test, ann, bob, addMember, stop };
}
