import { hash } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { checkSignature, type FindKey, SignatureError } from '../../access-keys/client.ts';
import { coveringCapability } from '../../zhongkui/client.ts';
import { OtsError } from '../contract.ts';
import type { Caller } from '../ops/call.ts';

const NO_QUERY: ReadonlyMap<string, string> = new Map();

/** Verifies a DynamoDB request's AWS signature and returns its signer. Any region is accepted, so that programs need not change theirs. */
export async function authenticate(message: IncomingMessage, body: Buffer, findKey: FindKey, nowMs: number): Promise<Caller> {
  const [rawPath = '/', rawQuery = ''] = message.url!.split('?');
  const request = { message, method: message.method!, rawPath, rawQuery, query: NO_QUERY };
  const signer = await checkSignature(request, { service: 'dynamodb', nowMs, findKey, payloadHash: () => hash('sha256', body) }).catch(
    throwAsOtsError,
  );
  if (!signer) throw new OtsError('MissingAuthenticationTokenException', 'Request is missing Authentication Token');
  const { name, accessKeyId, capabilities } = signer.holder;
  return { name, accessKeyId, may: (operation, resource) => coveringCapability(capabilities, operation, resource) !== undefined };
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
