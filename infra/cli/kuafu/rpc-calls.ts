/** Untyped RPC for `feitian rpc`: lists a server's methods through reflection, and calls them by name. */
import { z } from 'zod';
import { defineService, type KuafuClient, KuafuError, method, type ServiceContract } from '../../../services/kuafu/contract.ts';
import { reflectionService, type ServiceDescription } from '../../../services/kuafu/reflection-contract.ts';
import { readClusterFile, withClusterConnection } from '../../connect/cluster.ts';
import { commandIdentity } from '../../connect/identity.ts';
import { asAddress, withDirectRpc } from '../../connect/nuwa-servers.ts';
import { UsageError } from '../../terminal/action.ts';
import { schemeOf } from '../nuwa/nuwa-verb.ts';

/** Runs `use` with an RPC client that can reach the address. */
export async function withRpcClient<T>(dir: string, address: string, use: (kuafu: KuafuClient, address: string) => Promise<T>): Promise<T> {
  // Only nuwa:// names need the cluster. A process can be called by its address even without one.
  if (address.startsWith('nuwa://')) return await withClusterConnection(dir, ({ kuafu }) => use(kuafu, address));
  const cluster = await readClusterFile(dir).catch(() => undefined);
  const identity = await commandIdentity(cluster);
  return await withDirectRpc(identity, (kuafu) => use(kuafu, asAddress(address, schemeOf(cluster))));
}

export function describeServices(kuafu: KuafuClient, address: string, service: string | undefined): Promise<ServiceDescription[]> {
  return kuafu
    .service(reflectionService, address)
    .describe({ service })
    .then(({ services }) => services);
}

export interface RawReply {
  body: unknown;
  attachment: Buffer;
}

/** Sends any request and returns any reply. Only the server checks them. */
export async function callByName(
  kuafu: KuafuClient,
  address: string,
  names: { service: string; name: string },
  request: unknown,
  options: { timeoutMs: number; attachment?: Uint8Array },
): Promise<RawReply> {
  const contract = untyped(names.service, names.name);
  const call = kuafu.service(contract, address)[names.name] as (request: unknown, options: object) => Promise<RawReply>;
  try {
    return await call(request, options);
  } catch (error) {
    // Without the contract, an error class of the service is unknown here. Its text already starts with class and code.
    if (error instanceof KuafuError && error.details.error !== undefined) throw new Error(error.reason, { cause: error });
    throw error;
  }
}

function untyped(service: string, name: string): ServiceContract {
  const any = method({ request: z.unknown(), response: z.unknown(), replyAttachment: true });
  return defineService(service, { errors: KuafuError, methods: { [name]: any } }) as unknown as ServiceContract;
}

/** Parses `pangu-master.stat`. Service names can contain dots, method names cannot. */
export function parseMethod(text: string): { service: string; name: string } {
  const dot = text.lastIndexOf('.');
  if (dot <= 0 || dot === text.length - 1) throw new UsageError(`${text} is not a method: write <service>.<method>, such as nuwa.status`);
  return { service: text.slice(0, dot), name: text.slice(dot + 1) };
}

/** JSON has no bytes, so they are written as `{"$base64": "…"}` in requests and replies. */
const BYTES = '$base64';

export function parseRequest(json: string): unknown {
  try {
    return JSON.parse(json, (_key, value) => (isBytes(value) ? new Uint8Array(Buffer.from(value[BYTES], 'base64')) : value));
  } catch (error) {
    throw new UsageError(`the request is not valid JSON: ${(error as Error).message}`);
  }
}

export function formatReply(body: unknown): unknown {
  if (body instanceof Uint8Array) return { [BYTES]: Buffer.from(body).toString('base64') };
  if (Array.isArray(body)) return body.map(formatReply);
  if (body instanceof Date || typeof body !== 'object' || body === null) return body;
  return Object.fromEntries(Object.entries(body).map(([key, value]) => [key, formatReply(value)]));
}

function isBytes(value: unknown): value is { [BYTES]: string } {
  return (
    typeof value === 'object' &&
    value !== null &&
    Object.keys(value).length === 1 &&
    typeof (value as Record<string, unknown>)[BYTES] === 'string'
  );
}
