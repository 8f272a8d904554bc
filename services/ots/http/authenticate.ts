import { hash } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { accessKeyActor, checkSignature, type FindKey, SignatureError } from '../../access-keys/client.ts';
import { type Access, type AuditLog, LOGIN } from '../../audit/contract.ts';
import { clientAddress } from '../../base/client-address.ts';
import { coveringCapability } from '../../zhongkui/client.ts';
import { OtsError } from '../contract.ts';
import type { Caller } from '../ops/call.ts';

const NO_QUERY: ReadonlyMap<string, string> = new Map();

/** Verifies a DynamoDB request's AWS signature and returns its signer. Any region is accepted, so that programs need not change theirs. */
export async function authenticate(
  message: IncomingMessage,
  body: Buffer,
  findKey: FindKey,
  nowMs: number,
  audit?: AuditLog,
): Promise<Caller> {
  const address = clientAddress(message);
  const record = (id: string | undefined, access: Access): void => audit?.record('ots', accessKeyActor(id, address), access);
  const [rawPath = '/', rawQuery = ''] = message.url!.split('?');
  const request = { message, method: message.method!, rawPath, rawQuery, query: NO_QUERY };
  const signer = await checkSignature(request, { service: 'dynamodb', nowMs, findKey, payloadHash: () => hash('sha256', body) }).catch(
    (error) => {
      if (error instanceof SignatureError) record(error.details.AWSAccessKeyId, { action: LOGIN, refusal: error.code });
      return throwAsOtsError(error);
    },
  );
  if (!signer) {
    record(undefined, { action: LOGIN, refusal: 'MissingAuthenticationTokenException' });
    throw new OtsError('MissingAuthenticationTokenException', 'Request is missing Authentication Token');
  }
  const { name, accessKeyId, capabilities } = signer.holder;
  return {
    name,
    accessKeyId,
    may: (operation, resource) => coveringCapability(capabilities, operation, resource) !== undefined,
    record: (access) => record(accessKeyId, access),
  };
}

function throwAsOtsError(error: unknown): never {
  if (!(error instanceof SignatureError)) throw error;
  switch (error.code) {
    case 'InvalidAccessKeyId':
      throw new OtsError(
        'UnrecognizedClientException',
        'The security token included in the request is invalid: this cluster has no such access key',
      );
    case 'SignatureDoesNotMatch':
      throw new OtsError(
        'InvalidSignatureException',
        'The request signature we calculated does not match the signature you provided. Check your secret access key.',
      );
    case 'RequestTimeTooSkewed':
      throw new OtsError(
        'InvalidSignatureException',
        'Signature expired: the clocks of the client and the server differ by more than 15 minutes',
      );
    default:
      throw new OtsError('IncompleteSignatureException', error.problem ?? error.code);
  }
}
