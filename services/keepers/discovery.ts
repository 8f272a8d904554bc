import { childrenOf } from '../dayu/client.ts';
import { TUBO_SERVICE } from '../fuxi/contract.ts';
import { type NuwaClient, parseServiceInfo, SERVICES_PATH } from '../nuwa/contract.ts';
import { keeperName } from './contract.ts';

/** Timeout of a status call. Short, because a keeper answers from memory. */
const STATUS_MS_MAX = 3_000;

/** Reads the registered keepers of RDS or ECS once. @returns a function that gives the keepers of a database or a guest, by its id */
export async function listKeepers(nuwa: NuwaClient, service: string): Promise<(id: string) => { node: string; address: string }[]> {
  const entries = await childrenOf(nuwa, `${SERVICES_PATH}/${service}`);
  return (id) => {
    const prefix = `${SERVICES_PATH}/${service}/${keeperName(id, '')}`;
    const matching = entries.filter(({ path }) => path.startsWith(prefix));
    return matching.map(({ path, value }) => ({ node: path.slice(prefix.length), address: parseServiceInfo(value).address }));
  };
}

/** Makes a keeper's `status` call. Undefined if the keeper does not answer. Errors: PermissionDenied. */
export function askStatus<Status>(call: (options: { timeoutMs: number }) => Promise<Status>): Promise<Status | undefined> {
  return call({ timeoutMs: STATUS_MS_MAX }).catch((error) => {
    if (error?.code === 'PermissionDenied') throw error;
    return undefined;
  });
}

/** The nodes whose Tubo is registered. */
export async function listLiveNodes(nuwa: NuwaClient): Promise<string[]> {
  return (await childrenOf(nuwa, `${SERVICES_PATH}/${TUBO_SERVICE}`)).map(({ path }) => path.slice(path.lastIndexOf('/') + 1));
}
