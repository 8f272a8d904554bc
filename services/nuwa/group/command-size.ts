import type { Acl, NuwaCode } from '../contract.ts';
import type { Change, Check, Command } from '../core/tree/command.ts';

/**
 * Maximum size of a client's command to Nuwa. A Raft log entry that does not fit into one message could not be replicated, and the group would get
 * stuck. Only a transaction with thousands of paths and ACLs can exceed the limit.
 */
export const COMMAND_BYTES_MAX = 5 * 1024 * 1024;

export function commandSizeProblem(command: Command): { code: NuwaCode; reason: string } | undefined {
  const bytes = commandBytes(command);
  return bytes > COMMAND_BYTES_MAX
    ? { code: 'ValueTooLarge', reason: `${bytes} bytes of values, paths and ACLs, but the limit is ${COMMAND_BYTES_MAX}` }
    : undefined;
}

function commandBytes(command: Command): number {
  switch (command.kind) {
    case 'openSession':
    case 'closeSession':
    case 'reap':
      return 0;
    case 'transaction': {
      let bytes = 0;
      for (const operation of command.operations) bytes += operationBytes(operation);
      return bytes;
    }
    default:
      return operationBytes(command);
  }
}

/** Estimates the encoded size, counting two bytes per UTF-16 unit of a string, which is the maximum. */
function operationBytes(operation: Change | Check): number {
  let bytes = operation.path.length * 2;
  if ('value' in operation) bytes += operation.value.length;
  if ('acl' in operation && operation.acl) bytes += aclBytes(operation.acl);
  return bytes;
}

function aclBytes(acl: Acl): number {
  let bytes = 0;
  for (const { scheme, id } of acl) bytes += 2 * (scheme.length + id.length) + 8;
  return bytes;
}
