import type { Implementation } from '../kuafu/contract.ts';
import { implement } from '../kuafu/server.ts';
import { type AuditLog, callerActor, commandAuditService } from './contract.ts';

/** Records what `feitian` asks of Temporal. The workers do that work with their own keys, so no other entrance sees the user. */
export const implementCommandAudit = (audit: AuditLog): Implementation =>
  implement(commandAuditService, {
    async report({ action, resources, refusal }, { caller, peer }) {
      for (const resource of resources.length > 0 ? resources : [''])
        audit.record('command', callerActor(caller, peer), { action, resource, refusal });
      return {};
    },
  });
