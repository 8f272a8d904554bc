import { z } from 'zod';
import { defineService, idempotentMethod, KuafuError } from './contract.ts';

/** A service that every server has: it describes the server's services and its health. */
export const REFLECTION_SERVICE = 'kuafu';

/** JSON Schema (draft 2020-12). It has no type for bytes, so they appear as `{}`. */
const schema = z.record(z.string(), z.unknown());

export const methodDescriptionSchema = z.object({
  name: z.string(),
  kind: z.enum(['unary', 'stream']),
  idempotent: z.boolean(),
  replyAttachment: z.boolean(),
  /** Who may call: `open` (anyone), `identified` (any identity), or the required operation. If absent, a server with a guard refuses all calls. */
  access: z.string().optional(),
  request: schema,
  response: schema,
  /** Schemas of the messages of a stream: `up` from the caller to the server, `down` in the other direction. */
  up: schema.optional(),
  down: schema.optional(),
});
export type MethodDescription = z.infer<typeof methodDescriptionSchema>;

export const serviceDescriptionSchema = z.object({ name: z.string(), methods: z.array(methodDescriptionSchema) });
export type ServiceDescription = z.infer<typeof serviceDescriptionSchema>;

/** `draining`: running calls complete, new ones are refused. */
export const HEALTH_STATES = ['serving', 'draining'] as const;
export type HealthState = (typeof HEALTH_STATES)[number];

export const reflectionService = defineService(REFLECTION_SERVICE, {
  errors: KuafuError,
  methods: {
    /** Describes all services of this server, or one of them. Errors: Unimplemented (there is no such service). */
    describe: idempotentMethod({
      request: z.object({ service: z.string().optional() }),
      response: z.object({ services: z.array(serviceDescriptionSchema) }),
      access: 'identified',
    }),
    /** Needs no credentials, because load balancers and supervisors call it before they have an identity. It reveals no data. */
    health: idempotentMethod({ response: z.object({ services: z.record(z.string(), z.enum(HEALTH_STATES)) }), access: 'open' }),
  },
});
