import { z } from 'zod';
import { type Role, setting } from '../../services/roles/contract.ts';

/** Declares the role `worker`. */
export const workerRole = {
  name: 'worker',
  about: 'runs the workflows of jobs, rollouts and backups',
  needs: { nuwa: true, temporal: true },
  shutdownTier: 'work',
  rights: (uriOf) => [
    // To take Nuwa snapshots for backups, and to revoke the tokens of attempts, which a node has signed.
    { resource: uriOf('nuwa'), operations: ['admin'] },
    { resource: uriOf('pangu'), operations: ['read', 'write', 'admin'] },
    { resource: uriOf('fuxi'), operations: ['read', 'write', 'run', 'admin'] },
    // `peer` reads secrets, to mask them in the values that get into a job's history.
    { resource: uriOf('dayu'), operations: ['read', 'write', 'run', 'admin', 'peer'] },
    // To read the alerts that start automatic repairs.
    { resource: uriOf('shennong'), operations: ['read'] },
    { resource: uriOf('zhongkui', 'revoked'), operations: ['write'] },
  ],
  settings: {
    pagesUrl: setting(
      '--pages-url <url>',
      'FEITIAN_PAGES_URL',
      'for the worker: address of the role pages, for links in the Web UI',
      z.url().optional(),
    ),
  },
} as const satisfies Role;
