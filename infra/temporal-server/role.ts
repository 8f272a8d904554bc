import { z } from 'zod';
import { type Role, type SettingsOf, setting } from '../../services/roles/contract.ts';
import { TEMPORAL_VERSION } from '../setup/temporal-versions.ts';
import { PORT_MAX, splitAddress } from './addresses.ts';

const address = z.string().regex(/^(\d{1,3}\.){3}\d{1,3}:[1-9]\d{0,4}$/, 'must be an IPv4 address and a port, such as 10.0.0.1:7233');

const settings = {
  listen: setting(
    '--temporal-listen <ip:port>',
    'FEITIAN_TEMPORAL_LISTEN',
    'for temporal: address of the frontend; the server also takes the next 7 ports',
    address
      .refine((text) => !text.startsWith('0.'), 'must be an address at which the other servers can reach this one')
      .refine((text) => !(splitAddress(text).port > PORT_MAX), `must have a port of at most ${PORT_MAX}`)
      .default('127.0.0.1:7233'),
  ),
  certificateFile: setting(
    '--temporal-certificate <file>',
    'FEITIAN_TEMPORAL_CERTIFICATE',
    'for temporal: key and certificate for both server and client use, whose first DNS name all servers share',
    z.string().optional(),
  ),
  caFile: setting(
    '--temporal-ca <file>',
    'FEITIAN_TEMPORAL_CA',
    'for temporal: the authority of its servers and clients; any of its certificates gives full access',
    z.string().optional(),
  ),
  metrics: setting(
    '--temporal-metrics <ip:port>',
    'FEITIAN_TEMPORAL_METRICS',
    "for temporal: address of the server's metrics",
    address.optional(),
  ),
  uiListen: setting(
    '--temporal-ui-listen <ip:port>',
    'FEITIAN_TEMPORAL_UI_LISTEN',
    'for temporal: address of the UI server; with TLS, it only has the pages for the gate',
    address.optional(),
  ),
  version: setting(
    '--temporal-version <version>',
    'FEITIAN_TEMPORAL_VERSION',
    'for temporal: version of the server, to upgrade by one minor version at a time',
    z
      .string()
      .regex(/^1\.\d+\.\d+$/, `must be a version such as ${TEMPORAL_VERSION}`)
      .default(TEMPORAL_VERSION),
  ),
} as const;
export type TemporalSettings = SettingsOf<typeof settings>;

export const temporalRole = {
  name: 'temporal',
  about: 'a production Temporal server with its data in Postgres',
  needs: { database: true },
  shutdownTier: 'storage',
  isOptional: true,
  settings,
  load: async () => (await import('./server.ts')).start,
} as const satisfies Role;
