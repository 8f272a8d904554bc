import { ignoreCodes } from '../../base/errors.ts';
import type { Acl, NuwaClient } from '../contract.ts';

/** Creates an empty node in Nuwa's tree, with its ancestors, unless it exists. */
export async function ensureNode(nuwa: NuwaClient, path: string, access: { readonly acl?: Acl } = {}): Promise<void> {
  await nuwa.create(path, new Uint8Array(), { parents: true, ...access }).catch(ignoreCodes('NodeExists'));
}
