import { z } from 'zod';
import { type Role, type SettingsOf, setting } from '../../services/roles/contract.ts';

const addresses = z
  .string()
  .default('')
  .transform((text) => text.split(/[ ,]+/).filter(Boolean));

const settings = {
  closedAddresses: setting(
    '--closed-addresses <host:port,…>',
    'FEITIAN_CLOSED_ADDRESSES',
    'for a secure Tubo: what sandboxed programs must not reach, besides Temporal; "none" turns the firewall off',
    addresses,
  ),
  openAddresses: setting(
    '--open-addresses <address:port,…>',
    'FEITIAN_OPEN_ADDRESSES',
    'for a Tubo with a sandbox: the link-local and metadata addresses that sandboxed programs may reach',
    addresses,
  ),
  gateAddress: setting(
    '--gate-address <host:port>',
    'FEITIAN_GATE_ADDRESS',
    'for a secure Tubo: the gate, through which deployed pipelines reach Temporal',
    z
      .string()
      .regex(/^.+:\d+$/, 'must be host:port')
      .optional(),
  ),
} as const;
export type TuboSettings = SettingsOf<typeof settings>;

/** Declares the role `tubo`. */
export const tuboRole = {
  name: 'tubo',
  about: 'runs jobs and services on a node',
  needs: { nuwa: true, node: true, temporal: true },
  shutdownTier: 'work',
  // Tubo delegates a part of its rights to each attempt (services/fuxi/tubo/attempt-identity.ts), revokes it afterwards, and unpacks the packages of jobs and
  // services.
  rights: (uriOf) => [
    { resource: uriOf('pangu'), operations: ['read', 'write'] },
    { resource: uriOf('fuxi'), operations: ['read', 'run', 'peer'] },
    { resource: uriOf('dayu'), operations: ['read', 'peer'] },
    { resource: uriOf('zhongkui', 'revoked'), operations: ['write'] },
  ],
  settings,
  load: async () => (await import('./tubo.ts')).start,
} as const satisfies Role;
