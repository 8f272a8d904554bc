/** The access rules that several of Pangu's contracts share. */
import { rootResourceOf } from '../kuafu/resource-contract.ts';
import { pathResource } from './core/resources.ts';

export const resourceOfPath = ({ path }: { path: string }, cluster: string): string => pathResource(path, cluster);
export const READ_PATH = { operation: 'read', on: resourceOfPath } as const;
export const WRITE_PATH = { operation: 'write', on: resourceOfPath } as const;
export const ADMIN_PATH = { operation: 'admin', on: resourceOfPath } as const;
/** Requires the right on Pangu as a whole, rather than on one path. */
export const ADMIN = { operation: 'admin', on: rootResourceOf('pangu') } as const;
/** Only masters and chunk servers. */
export const PEER = { operation: 'peer', on: rootResourceOf('pangu') } as const;
/** The caller only has to be authenticated. The master then checks its permission on the path of the file or chunk (master/access/file-access.ts). */
export const BY_FILE_ID = 'identified';
/** A chunk server knows no paths, so it checks the caller's ticket, a master's signed permission for the chunk (chunk/permission.ts). */
export const WITH_TICKET = 'identified';
