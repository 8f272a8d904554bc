import { z } from 'zod';
import { type SettingsOf, setting } from '../../services/roles/contract.ts';

const HTTPS_OR_LOOPBACK = /^(https:|http:\/\/(localhost|127\.0\.0\.1|\[::1\])(:\d+)?(\/|$))/;

export const WEB_SETTINGS = {
  oidcIssuer: setting(
    '--oidc-issuer <url>',
    'FEITIAN_OIDC_ISSUER',
    'for the gate: OpenID Connect provider for logins to the Web UI',
    z.url().regex(HTTPS_OR_LOOPBACK, 'must start with https://, unless the provider is on this host').optional(),
  ),
  oidcClientId: setting(
    '--oidc-client-id <id>',
    'FEITIAN_OIDC_CLIENT_ID',
    'for the gate: its client id at that provider',
    z.string().min(1).optional(),
  ),
  oidcClientSecretFile: setting(
    '--oidc-client-secret-file <file>',
    'FEITIAN_OIDC_CLIENT_SECRET_FILE',
    'for the gate: file with its client secret, unless it is a public client',
    z.string().min(1).optional(),
  ),
} as const;
export type WebSettings = Partial<SettingsOf<typeof WEB_SETTINGS>>;
