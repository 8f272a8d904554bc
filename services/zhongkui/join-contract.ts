/**
 * The RPC service from which a host gets its certificate. Neither method needs authentication, since the caller may have no certificate yet. Instead,
 * each request is signed, and each answer is signed by a root certificate that the caller already knows. So the connection need not be secure.
 */
import { z } from 'zod';
import { defineService, idempotentMethod } from '../kuafu/contract.ts';
import { ZhongkuiError } from './contract.ts';

/** A request for a certificate with a P-256 key and sixteen addresses has less than 1 KiB. */
export const CSR_BYTES_MAX = 4_096;
export const CERTIFICATE_BYTES_MAX = 16_384;

const bytes = (max: number): z.ZodType<Uint8Array> =>
  z.instanceof(Uint8Array).refine((value) => value.length <= max, `has more than ${max} bytes`);
const text = (max: number) => z.string().max(max);

export const certificateAnswerSchema = z.object({
  /** PEM. */
  certificate: text(CERTIFICATE_BYTES_MAX),
  /** PEM of each root certificate that the host should trust from now on. */
  roots: z.array(text(CERTIFICATE_BYTES_MAX)).max(8),
  /** Signature over the request, the certificate and the roots, by the root that issued the certificate. */
  signature: bytes(256),
});
export type CertificateAnswer = z.infer<typeof certificateAnswerSchema>;

export const joinService = defineService('zhongkui-join', {
  errors: ZhongkuiError,
  methods: {
    /** Issues a first certificate for a join token (not a capability token); the same key may repeat this. Errors: JoinRefused, CertificateRefused. */
    join: idempotentMethod({
      request: z.object({
        token: text(64),
        /** PKCS#10, DER: the host's name, addresses and public key, signed with its key. */
        csr: bytes(CSR_BYTES_MAX),
        /** Ed25519 signature over cluster, token and request, made with the token's secret. */
        proof: bytes(64),
      }),
      response: certificateAnswerSchema,
      access: 'open',
    }),
    /** Errors: CertificateRefused. */
    renew: idempotentMethod({
      request: z.object({
        /** The current certificate, PEM. */
        certificate: text(CERTIFICATE_BYTES_MAX),
        /** A certificate request for the next key. */
        csr: bytes(CSR_BYTES_MAX),
        /** Signature over cluster, certificate and request, made with the current certificate's key. */
        proof: bytes(256),
      }),
      response: certificateAnswerSchema,
      access: 'open',
    }),
  },
});

export type JoinRequest = z.infer<(typeof joinService.methods.join)['request']>;
export type RenewRequest = z.infer<(typeof joinService.methods.renew)['request']>;

export const ZHONGKUI_JOIN_SERVICE = 'zhongkui-join';
