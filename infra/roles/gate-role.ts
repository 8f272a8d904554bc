import { z } from 'zod';
import { type Role, type SettingsOf, setting } from '../../services/roles/contract.ts';
import { WEB_SETTINGS } from './gate-web-settings.ts';
import { pagesRights } from './pages-role.ts';

const settings = {
  uiListen: setting(
    '--gate-ui <host:port>',
    'FEITIAN_GATE_UI',
    'for the gate: address to listen on for browsers',
    z
      .string()
      .regex(/^.+:\d+$/, 'must be host:port')
      .optional(),
  ),
  temporalUi: setting(
    '--temporal-ui <url>',
    'FEITIAN_TEMPORAL_UI',
    "for the gate: Temporal's own Web UI, whose pages it serves",
    z.url().optional(),
  ),
  ...WEB_SETTINGS,
} as const;
export type GateSettings = SettingsOf<typeof settings>;

export const gateRole = {
  name: 'gate',
  about: 'checks the keys and rights of Temporal clients and of the Web UI',
  needs: { nuwa: true, database: true, temporal: true },
  shutdownTier: 'work',
  isOptional: true,
  rights: (uriOf) => [
    // The key from which the secrets of access keys are derived.
    { resource: uriOf('zhongkui', 's3-key'), operations: ['read', 'write'] },
    // To claim the name of a new database or guest for its team.
    { resource: uriOf('dayu'), operations: ['write'] },
    // To pass on to each viewer of the pages those that the viewer's key has.
    ...pagesRights(uriOf),
  ],
  endpoint: { flag: 'gate', name: 'the gate', clients: 'Temporal clients', tls: true },
  settings,
} as const satisfies Role;
