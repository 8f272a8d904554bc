import { z } from 'zod';
import { defineService, idempotentMethod } from '../kuafu/contract.ts';
import { bindingSchema, endpointsSchema, groupName, SecretsError, secretName } from '../secrets/contract.ts';
import { applicationName, ofProgram } from './contract.ts';
import { variable } from './data-contract.ts';

const change = z.object({ application: applicationName, user: z.string() });
const access = { operation: 'write', on: ofProgram };

/** Calls of Dayu's master that give an application credentials from the secret store. The next rollout uses them. */
export const dayuBindingsService = defineService('dayu-bindings', {
  errors: SecretsError,
  methods: {
    /** Makes a variable follow a secret that the quota group sees. Also needs `run` on the group. Errors: UnknownSecret. */
    bindSecret: idempotentMethod({ request: change.extend({ variable, group: groupName, name: secretName }), access }),
    /** Sets the variables for a bucket or a table. Also needs `bindingPermissions`. Errors: UnknownResource, CannotBind. */
    bindResources: idempotentMethod({
      request: change.extend({ binding: bindingSchema.omit({ database: true }), endpoints: endpointsSchema }),
      response: z.object({ variables: z.array(z.string()) }),
      access,
    }),
  },
});
