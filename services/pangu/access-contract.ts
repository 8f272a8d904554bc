/** The access rules that several of Pangu's contracts share. */
import { wholeOf } from '../kuafu/resource-contract.ts';
import { pathResource } from './core/resources.ts';

export const resourceOfPath = ({ path }: { path: string }, cluster: string): string => pathResource(path, cluster);
export const READ_PATH = { operation: 'read', on: resourceOfPath } as const;
export const WRITE_PATH = { operation: 'write', on: resourceOfPath } as const;
export const ADMIN_PATH = { operation: 'admin', on: resourceOfPath } as const;
export const ADMIN = { operation: 'admin', on: wholeOf('pangu') } as const;
/** Only masters and chunk servers. */
export const PEER = { operation: 'peer', on: wholeOf('pangu') } as const;
/** The request names a file or chunk by its id. The master looks up the path and checks the permission for it (master/access/file-access.ts). */
export const BY_FILE_ID = 'identified';
/** A chunk server does not know a chunk's file, so callers need a ticket (chunk/permission.ts). */
export const WITH_TICKET = 'identified';
