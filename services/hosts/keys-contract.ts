/**
 * The RPC service at which hosts and users get their keys from a control host. Its callers may have no valid certificate or token, so all methods
 * are open and check a secret themselves. A caller sends that only after `prove` has authenticated the server (infra/security/hosts/channel.ts).
 */
import { z } from 'zod';
import { defineService, idempotentMethod } from '../kuafu/contract.ts';
import { ZhongkuiError } from '../zhongkui/contract.ts';
import { admissionSchema, applicantSchema, controlHostSchema, type Member } from './contract.ts';

const secret = z.string().min(22).max(64);
const pem = z.string().max(16_384);
const hostLogin = { id: z.string().max(64), secret };
/** For the methods that compute hosts may call too. */
const anyLogin = { ...hostLogin, isCompute: z.boolean().optional() };

/** Contents in base64, by the path below a host's directory. */
const filesSchema = z.record(z.string(), z.string());
export type Files = z.infer<typeof filesSchema>;

/** A committed version of the files that control hosts share. `id` is new at each `init`, so a restored cluster ignores its predecessor's. */
export const replicaSchema = z.object({ id: z.string(), version: z.int(), files: filesSchema });
export type Replica = z.infer<typeof replicaSchema>;

const CERTIFICATE_KINDS = ['machine', 'endpoints', 'postgres', 'rds', 'client'] as const;
export type CertificateKind = (typeof CERTIFICATE_KINDS)[number];

/** The other kinds name the addresses of control hosts, or are for databases. */
const COMPUTE_CERTIFICATE_KINDS: readonly CertificateKind[] = ['machine', 'endpoints', 'client'];

export const certificateKindsOf = ({ isCompute }: Member): readonly CertificateKind[] =>
  isCompute ? COMPUTE_CERTIFICATE_KINDS : CERTIFICATE_KINDS;

/** What a host has now, and the public keys for what it may get. */
const holdingsSchema = z.object({
  certificates: z.array(z.object({ kind: z.enum(CERTIFICATE_KINDS), current: pem.optional(), publicKey: pem })).max(8),
  /** The roots in the host's certificate file. */
  roots: z.array(pem).max(8),
  processes: z
    .array(z.object({ name: z.string().regex(/^[a-z-]{1,40}$/), roles: z.array(z.string()), current: pem.optional(), publicKey: pem }))
    .max(32),
});
export type Holdings = z.infer<typeof holdingsSchema>;

/** Has only the certificates and tokens that were due. */
const renewalSchema = z.object({
  roots: z.array(z.string()),
  certificates: z.record(z.string(), z.string()),
  tokens: z.record(z.string(), z.string()),
  /** The processes that need a new key. */
  revoked: z.array(z.string()),
});
export type Renewal = z.infer<typeof renewalSchema>;

/** The first call has the `invitation`, which binds `secret` to a user's key. `publicKey` is for the client certificate. */
const loginRequestSchema = z.object({ invitation: secret.optional(), secret, publicKey: pem });
export type LoginRequest = z.infer<typeof loginRequestSchema>;

const loginAnswerSchema = z.object({
  address: z.string(),
  keyFile: z.string(),
  certificate: z.string(),
  roots: z.array(z.string()),
  operatorRoot: z.string().optional(),
  /** The text of `cluster.json`. */
  cluster: z.string(),
  accessKey: z.object({ accessKeyId: z.string(), secretAccessKey: z.string() }).optional(),
});
export type LoginAnswer = z.infer<typeof loginAnswerSchema>;

export const hostKeysService = defineService('host-keys', {
  errors: ZhongkuiError,
  methods: {
    /** Signs the nonce and the server's TLS certificate with the cluster key. `address` is the host's own. */
    prove: idempotentMethod({
      request: z.object({ nonce: secret }),
      response: z.object({ signature: z.string(), address: z.ipv4() }),
      access: 'open',
    }),
    /** Admits a host, which is known by `secret` from then on. Errors: JoinRefused. */
    enrol: idempotentMethod({
      request: z.object({ invitation: secret, secret, applicant: applicantSchema }),
      response: admissionSchema,
      access: 'open',
    }),
    /** The same for a compute host. Hosts of all later releases must be able to call it. Errors: JoinRefused. */
    enrolCompute: idempotentMethod({
      request: z.object({ invitation: secret, secret, applicant: applicantSchema }),
      response: admissionSchema,
      access: 'open',
    }),
    /** A compute host has stopped, and can be forgotten at once. */
    depart: idempotentMethod({ request: z.object(hostLogin), access: 'open' }),
    /** For control hosts: the shared files, if they are newer than `version`. Errors: JoinRefused, TokenRevoked (the host was removed). */
    replica: idempotentMethod({
      request: z.object({ ...hostLogin, version: z.int() }),
      response: z.object({ replica: replicaSchema.optional(), isDismissed: z.boolean() }),
      access: 'open',
    }),
    /** For the other hosts. Errors: as `replica`. */
    renew: idempotentMethod({
      request: z.object({ ...anyLogin, holdings: holdingsSchema }),
      response: z.object({ renewal: renewalSchema, files: filesSchema, control: z.array(controlHostSchema) }),
      access: 'open',
    }),
    /** All that a user's computer needs. Errors: JoinRefused, TokenRevoked. */
    login: idempotentMethod({ request: loginRequestSchema, response: loginAnswerSchema, access: 'open' }),
    /** A certificate for a name such as `shop.localhost`. */
    certifyName: idempotentMethod({
      request: z.object({ ...anyLogin, name: z.string().max(253), publicKey: pem }),
      response: z.object({ certificate: z.string() }),
      access: 'open',
    }),
  },
});
