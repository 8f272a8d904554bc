import { z } from 'zod';
import { type Role, type SettingsOf, setting } from '../roles/contract.ts';

const settings = {
  scrape: setting(
    '--scrape <name=host:port,…>',
    'FEITIAN_SCRAPE',
    'for Shennong: other programs that Prometheus asks for metrics, such as temporal=temporal:9090',
    z.string().default(''),
  ),
  prometheus: setting(
    '--prometheus <url>',
    'FEITIAN_PROMETHEUS',
    'for Shennong: address of Prometheus, to end the records of alerts whose end Alertmanager has missed',
    z.url({ protocol: /^https?$/, error: 'must be http://host:port' }).optional(),
  ),
} as const;
export type ShennongSettings = SettingsOf<typeof settings>;

/** Declares the role `shennong`, the monitoring service. */
export const shennongRole = {
  name: 'shennong',
  about: 'tells Prometheus what to watch, keeps records of alerts and jobs, and tells people of failed jobs',
  needs: { nuwa: true, database: true, temporal: true },
  shutdownTier: 'work',
  resourceScheme: 'shennong',
  rights: (uriOf) => [
    { resource: uriOf('pangu'), operations: ['read'] },
    { resource: uriOf('fuxi'), operations: ['read'] },
    { resource: uriOf('dayu'), operations: ['read'] },
    { resource: uriOf('shennong'), operations: ['peer'] },
  ],
  endpoint: { flag: 'http', name: 'Shennong', clients: 'Prometheus and Alertmanager' },
  settings,
} as const satisfies Role;
