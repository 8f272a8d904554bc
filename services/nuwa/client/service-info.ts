import { messageOf } from '../../base/errors.ts';
import { parseAddress } from '../../kuafu/client.ts';
import { NuwaError, parseServiceInfo, type ServiceInfo, serviceInfoSchema } from '../contract.ts';

/** Encodes what a service instance registers in Nuwa. Validates its Kuafu or HTTP address, so no caller gets a bad one. Errors: BadArguments. */
export function encodeServiceInfo(info: ServiceInfo): Uint8Array {
  const { success, data, error } = serviceInfoSchema.safeParse(info);
  if (!success) throw new NuwaError('BadArguments', `invalid service info: ${messageOf(error)}`, { cause: error });
  if (!/^https?:\/\/[^/]+/.test(data.address)) assertCallable(data.address);
  return new TextEncoder().encode(JSON.stringify(data));
}

/** Returns the address in a registration node's value. Throws if it is invalid, since any client may have written the node. */
export function decodeServiceAddress(value: Uint8Array): string {
  const { address } = parseServiceInfo(value);
  assertCallable(address);
  return address;
}

/** Rejects `nuwa://` addresses, which would have to be resolved again. */
function assertCallable(address: string): void {
  let reason = 'a name, not an address';
  try {
    if (parseAddress(address).scheme !== 'nuwa') return;
  } catch (error) {
    reason = messageOf(error);
  }
  throw new NuwaError('BadArguments', `${address} cannot be called: ${reason}`);
}
