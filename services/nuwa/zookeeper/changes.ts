import type { Acl } from '../contract.ts';
import { NO_BYTES } from '../core/tree/bytes.ts';
import type { Change, Check, Done, Refused } from '../core/tree/command.ts';
import { isInternalPath } from './feitian-nodes.ts';
import { CREATE_MODES, ERRORS, OPS, readAcl, writeStat, zookeeperErrorOf } from './protocol.ts';
import { systemNodeChangeError } from './system-nodes.ts';
import { MalformedPacket, type Reader, type Writer } from './wire.ts';

/** A ZooKeeper request that changes the tree: the decoded operation, and how to write the reply. */
export interface ChangeRequest {
  /** Absent if the request is refused without running it; `error` then has the error code. */
  operation?: Change | Check;
  error?: number;
  /** Writes the body of a successful reply. */
  write(writer: Writer, result: { path?: string; stat?: Done['stat'] }): void;
}

const NO_BODY = (): void => {};
const PATH_BODY: ChangeRequest['write'] = (writer, { path }) => writer.string(path!);
const PATH_AND_STAT: ChangeRequest['write'] = (writer, { path, stat }) => {
  writer.string(path!);
  writeStat(writer, stat!);
};
const STAT_BODY: ChangeRequest['write'] = (writer, { stat }) => writeStat(writer, stat!);

/** -1 means any version. */
const versionCondition = (version: number): { version?: number } => (version === -1 ? {} : { version });

/** Distinguishes a missing value from an empty one, so that clients read back what they wrote. */
function readValue(reader: Reader): { value: Uint8Array; noValue?: boolean } {
  const value = reader.bufferOrNone();
  return value ? { value } : { value: NO_BYTES, noValue: true };
}

/** Decodes a request that changes or checks the tree; undefined for other requests. */
export function readChange(op: number, reader: Reader, identities: readonly string[]): ChangeRequest | undefined {
  const request = readAnyChange(op, reader, identities);
  const { operation } = request ?? {};
  const error = operation && problemOf(operation);
  return error === undefined ? request : { error, write: request!.write };
}

/** The error code for a request refused before it reaches the tree. A check reveals facts about a node, so it is protected like a read. */
function problemOf(operation: Change | Check): number | undefined {
  if (isInternalPath(operation.path)) return ERRORS.noAuth;
  return operation.kind === 'check' ? undefined : systemNodeChangeError(operation);
}

function readAnyChange(op: number, reader: Reader, identities: readonly string[]): ChangeRequest | undefined {
  switch (op) {
    case OPS.create:
    case OPS.create2:
    case OPS.createContainer:
    case OPS.createTtl:
      return readCreate(op, reader, identities);
    case OPS.delete:
      return { operation: { kind: 'delete', path: reader.string(), ...versionCondition(reader.int()) }, write: NO_BODY };
    case OPS.setData:
      return {
        operation: { kind: 'set', path: reader.string(), ...readValue(reader), ...versionCondition(reader.int()) },
        write: STAT_BODY,
      };
    case OPS.setAcl: {
      const path = reader.string();
      const acl = expandAuth(readAcl(reader), identities);
      const version = reader.int();
      return { operation: { kind: 'setAcl', path, acl, ...(version === -1 ? {} : { aclVersion: version }) }, write: STAT_BODY };
    }
    case OPS.check:
      return { operation: { kind: 'check', path: reader.string(), ...versionCondition(reader.int()) }, write: NO_BODY };
    default:
      return undefined;
  }
}

function readCreate(op: number, reader: Reader, identities: readonly string[]): ChangeRequest {
  const path = reader.string();
  const valueFields = readValue(reader);
  const acl = expandAuth(readAcl(reader), identities);
  const mode = CREATE_MODES[reader.int()];
  const ttlMs = op === OPS.createTtl ? reader.long() : undefined;
  const write = op === OPS.create ? PATH_BODY : PATH_AND_STAT;
  if (!mode || (mode.ttl === true) !== (ttlMs !== undefined) || (ttlMs !== undefined && ttlMs <= 0))
    return { error: ERRORS.badArguments, write };
  const { ephemeral, sequential, container } = mode;
  return { operation: { kind: 'create', path, ...valueFields, acl, ephemeral, sequential, container, ttlMs }, write };
}

/** Replaces the scheme `auth`, which stands for all identities of the connection. */
function expandAuth(acl: Acl, identities: readonly string[]): Acl {
  if (!acl.some(({ scheme }) => scheme === 'auth')) return acl;
  // `world` is left out, because it includes everybody. Without any other identity the ACL becomes empty, and is refused.
  const authenticated = identities.filter((identity) => !identity.startsWith('world:'));
  if (authenticated.length === 0) return [];
  return acl.flatMap((entry) => {
    if (entry.scheme !== 'auth') return [entry];
    return authenticated.map((identity) => {
      const at = identity.indexOf(':');
      return { permissions: entry.permissions, scheme: identity.slice(0, at), id: identity.slice(at + 1) };
    });
  });
}

/** Decodes the operations of a transaction (`multi`). */
export function readMulti(reader: Reader, identities: readonly string[]): { op: number; request: ChangeRequest }[] {
  const operations: { op: number; request: ChangeRequest }[] = [];
  for (;;) {
    const op = reader.int();
    const done = reader.bool();
    reader.int();
    if (done) return operations;
    const request = readChange(op, reader, identities);
    if (!request) throw new MalformedPacket(`operation ${op} in a transaction`);
    operations.push(withZookeeperResultType(op, request));
  }
}

/** Sets the result type of a create in a transaction as ZooKeeper does: no stat for `create2`, but a stat for container and TTL nodes. */
function withZookeeperResultType(op: number, request: ChangeRequest): { op: number; request: ChangeRequest } {
  if (op === OPS.create2) return { op: OPS.create, request: { ...request, write: PATH_BODY } };
  return { op: op === OPS.createContainer || op === OPS.createTtl ? OPS.create2 : op, request };
}

export function writeMultiDone(
  writer: Writer,
  operations: readonly { op: number; request: ChangeRequest }[],
  { results = [] }: Done,
): void {
  operations.forEach(({ op, request }, i) => {
    multiHeader(writer, op, false, 0);
    request.write(writer, results[i]!);
  });
  multiHeader(writer, OPS.error, true, -1);
}

/** As in ZooKeeper, operations before the failed one are reported as successful, later ones as not attempted. */
export function writeMultiRefused(writer: Writer, count: number, refused: Refused | { error: number; operation: number }): void {
  const failed = refused.operation ?? 0;
  const error = 'error' in refused ? refused.error : zookeeperErrorOf(refused);
  for (let i = 0; i < count; i++) {
    const each = i < failed ? ERRORS.ok : i === failed ? error : ERRORS.runtimeInconsistency;
    multiHeader(writer, OPS.error, false, each);
    writer.int(each);
  }
  multiHeader(writer, OPS.error, true, -1);
}

export function multiHeader(writer: Writer, op: number, done: boolean, error: number): void {
  writer.int(op);
  writer.bool(done);
  writer.int(error);
}
