import { z } from 'zod';
import { defineService, idempotentMethod, KuafuError } from '../kuafu/contract.ts';
import { HOSTS_ADMIN } from './status-contract.ts';

/** The record of the restore that made this cluster, if one did. */
export const RESTORED_PATH = '/dayu/hosts/restored';

export const hostBackupService = defineService('host-backup', {
  errors: KuafuError,
  methods: {
    /** Says why this host does not see a file in a backup store. The agent has the same mounts and environment as the worker. */
    find: idempotentMethod({
      request: z.object({ store: z.string(), name: z.string() }),
      response: z.object({ problem: z.string().optional() }),
      access: HOSTS_ADMIN,
    }),
  },
});
