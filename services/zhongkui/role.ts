import { z } from 'zod';
import { type Role, type SettingsOf, setting } from '../roles/contract.ts';

const settings = {
  keys: setting(
    '--issuer-keys <directory>',
    'FEITIAN_ISSUER_KEYS',
    'for Zhongkui: the directory `keys` of `feitian key roles`; with it, processes renew their tokens by themselves',
    z.string().optional(),
  ),
} as const;
export type ZhongkuiSettings = SettingsOf<typeof settings>;

/** The role of `feitian run zhongkui`. */
export const zhongkuiRole = {
  name: 'zhongkui',
  about: 'certificate authority, for clusters with TLS between hosts; renews tokens',
  // It registers in Nuwa, so that hosts find it to renew their certificates. But it can start before Nuwa, whose servers need its certificates.
  needs: { nuwa: true },
  shutdownTier: 'storage',
  resourceScheme: 'zhongkui',
  settings,
  load: async () => (await import('./server.ts')).start,
} as const satisfies Role;
