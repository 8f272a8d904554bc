import { ignoreCodes } from '../../services/base/errors.ts';
import { TUBO_SERVICE } from '../../services/fuxi/contract.ts';
import { type NuwaClient, SERVICES_PATH } from '../../services/nuwa/contract.ts';
import { CHUNK_SERVICE } from '../../services/pangu/chunk-contract.ts';
import { withHeartbeats } from '../heartbeats.ts';
import type { NodeServices } from './node-services.ts';

const POLL_MS = 500;

/** Waits, without a time limit, until all services of a node are registered; it is unusable until then. `check` throws after a cancellation. */
export function createAwaitNode({ nuwa, panguMaster }: Pick<NodeServices, 'nuwa' | 'panguMaster'>) {
  return async function awaitNode({ id }: { id: string }): Promise<void> {
    await withHeartbeats(async ({ report: reportProgress, check, sleep }) => {
      for (;;) {
        const missing = await missingOn(nuwa, id);
        // Pangu's masters notice a new server slightly later.
        const known = missing.length === 0 && (await panguMaster.servers({})).servers.some(({ node, up }) => node === id && up);
        if (known) return;
        check();
        reportProgress({ missing });
        await sleep(POLL_MS);
      }
    });
  };
}

/** Waits until no service of the node is registered. */
export function createAwaitNodeGone({ nuwa }: Pick<NodeServices, 'nuwa'>) {
  return async function awaitNodeGone({ id }: { id: string }): Promise<void> {
    await withHeartbeats(async ({ report: reportProgress, check, sleep }) => {
      for (;;) {
        const registered = await registeredOn(nuwa, id);
        if (registered.length === 0) return;
        check();
        reportProgress({ there: registered });
        await sleep(POLL_MS);
      }
    });
  };
}

const NODE_SERVICES = [CHUNK_SERVICE, TUBO_SERVICE];

async function registeredOn(nuwa: NuwaClient, node: string): Promise<string[]> {
  const registered = await Promise.all(NODE_SERVICES.map((service) => isRegistered(nuwa, service, node)));
  return NODE_SERVICES.filter((_, i) => registered[i]);
}

async function missingOn(nuwa: NuwaClient, node: string): Promise<string[]> {
  const registered = await registeredOn(nuwa, node);
  return NODE_SERVICES.filter((service) => !registered.includes(service));
}

const isRegistered = async (nuwa: NuwaClient, service: string, node: string): Promise<boolean> =>
  (await nuwa.get(`${SERVICES_PATH}/${service}/${node}`).catch(ignoreCodes('NoNode'))) !== undefined;
