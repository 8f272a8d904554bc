/** Access key functions for the services that external clients connect to. */

export { accessKeyActor, namesOfKeys } from './audit.ts';
export { checkSignature, checkSignedText } from './check-signature.ts';
export { type Chunking, type ChunkSigning, readChunks } from './chunked-payload.ts';
export { type ClusterKey, ensureClusterKey, followClusterKey, replaceClusterKey } from './cluster-key.ts';
export { parseCredential, parseTimestamp, wrongRegion } from './core/credential.ts';
export { isPresigned } from './core/presigned-query.ts';
export { SIGNATURE_S_MAX } from './core/signature.ts';
export { SignatureError } from './core/signature-error.ts';
export { countRevokedKeys, createFindKey, type FindKey, type FindRights, findRights, type KeyHolder, keyOfOwner } from './find-key.ts';
export { KeyWatch } from './key-watch.ts';
export type { KeysContext } from './ops/context.ts';
export { grantToOwner } from './ops/grant-to-owner.ts';
export { checkKey, createKey, keys, narrowKey, revokeKey } from './ops/keys.ts';
export { isAccessKeyId, secretOf } from './secret.ts';
export { keepStoringRevocations } from './store-revocations.ts';
export { temporaryKey } from './temporary-key.ts';
