/** Imports and exports: the input documents of their workflows. */
import { z } from 'zod';
import { BACKUPS_DIRECTORY } from './contract.ts';
import { commonFields } from './work-contract.ts';

/** Where the command line keeps a dump on its way. A workflow deletes a file here once it has no further use. */
export const TRANSFERS_DIRECTORY = `${BACKUPS_DIRECTORY}/transfers`;

export const panguPath = z.string().startsWith('/', 'must be a path in Pangu');

/** A file in Pangu, or the address of a server, encrypted by `sealUrl`. */
export const dumpSourceSchema = z.union([z.strictObject({ file: panguPath }), z.strictObject({ sealedUrl: z.string() })]);
export type DumpSource = z.output<typeof dumpSourceSchema>;

export const importSchema = z.strictObject({ ...commonFields, source: dumpSourceSchema });
export const exportSchema = z.strictObject({ ...commonFields, file: panguPath });

export const rolesFileOf = (dump: string): string => `${dump}.roles.sql`;

export const countsSchema = z.object({ tables: z.int(), rows: z.int() });
export type Counts = z.output<typeof countsSchema>;
