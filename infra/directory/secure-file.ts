/** A local cluster is secure if it has this file. It lies among the keys, so backups have it too. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import type { ClusterLayout } from './layout.ts';
import { writePrivateFile } from './private-file.ts';

export const certificateFilesSchema = z.object({ certificateFile: z.string(), keyFile: z.string() });
const settingsSchema = z.object({ certificate: certificateFilesSchema.optional() });
export type SecureSettings = z.infer<typeof settingsSchema>;

const pathOf = ({ keys }: ClusterLayout): string => join(keys, 'secure.json');

export const readSecureSettings = (layout: ClusterLayout): SecureSettings | undefined =>
  existsSync(pathOf(layout)) ? settingsSchema.parse(JSON.parse(readFileSync(pathOf(layout), 'utf8'))) : undefined;

export const writeSecureSettings = (layout: ClusterLayout, settings: SecureSettings): void =>
  writePrivateFile(pathOf(layout), `${JSON.stringify(settings, undefined, 2)}\n`);

/** The gate's settings that `up` takes from its environment, at each start. */
export const OIDC_VARIABLES = ['FEITIAN_OIDC_ISSUER', 'FEITIAN_OIDC_CLIENT_ID', 'FEITIAN_OIDC_CLIENT_SECRET_FILE'];
