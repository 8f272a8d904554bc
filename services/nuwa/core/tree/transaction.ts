import { PERMISSIONS, TRANSACTION_BYTES_MAX, TRANSACTION_OPERATIONS_MAX } from '../../contract.ts';
import { nodeAllows } from './acl.ts';
import { applyChange } from './change.ts';
import type { Check, Done, Refused, RequestId, Transaction } from './command.ts';
import type { TreeEdit } from './edit.ts';
import { refused, refuseMissing } from './refused.ts';
import { nodeAt, type Session, type TreeState } from './state.ts';
import { versionMismatch } from './version-condition.ts';

/**
 * Applies several operations as one atomic step: nothing else is applied in between. They change the tree in place, one after the other, so each sees
 * the effects of those before it. If one fails, the earlier ones are undone in reverse order, which restores the whole state, including revisions and
 * counters. That is cheaper than trying them on a copy: a successful transaction only pays for the undo functions.
 */
export function applyTransaction(edit: TreeEdit, session: Session, request: RequestId, { operations }: Transaction): Done | Refused {
  const { state } = edit;
  const tooLarge = sizeProblem(state, operations);
  if (tooLarge) return tooLarge;
  const { revision } = state;
  const undo: (() => void)[] = [];
  const undoableEdit: TreeEdit = { ...edit, undo };
  const results: NonNullable<Done['results']> = [];
  for (const [i, operation] of operations.entries()) {
    const reply =
      operation.kind === 'check' ? applyCheck(state, request, operation) : applyChange(undoableEdit, session, request, operation);
    if (reply.kind === 'refused') {
      while (undo.length > 0) undo.pop()!();
      state.revision = revision;
      edit.events.length = 0;
      return { ...reply, revision, operation: i };
    }
    const { path, version, stat } = reply;
    results.push({ path, version, stat });
  }
  return { kind: 'done', revision: state.revision, results };
}

function sizeProblem(state: TreeState, operations: Transaction['operations']): Refused | undefined {
  if (operations.length > TRANSACTION_OPERATIONS_MAX)
    return refused(state, 'BadArguments', `${operations.length} operations, but the limit is ${TRANSACTION_OPERATIONS_MAX}`);
  let bytes = 0;
  for (const operation of operations) if ('value' in operation) bytes += operation.value.length;
  if (bytes <= TRANSACTION_BYTES_MAX) return undefined;
  return refused(state, 'ValueTooLarge', `${bytes} bytes of values, the limit of a transaction is ${TRANSACTION_BYTES_MAX}`);
}

/** Checks a condition and changes nothing. A failed check is a Conflict, and `found` says what was there instead. */
function applyCheck(state: TreeState, request: RequestId, command: Check): Done | Refused {
  const { path, absent = false, version, createRevision } = command;
  if (absent && (version !== undefined || createRevision !== undefined))
    return refused(state, 'BadArguments', 'a check for an absent node cannot have a version');
  const node = nodeAt(state, path);
  if (!node) {
    const missing = refuseMissing(state, path);
    if (missing.code === 'BadPath') return missing;
    return absent ? { kind: 'done', revision: state.revision } : { ...missing, code: 'Conflict', found: 'NoNode' };
  }
  if (!nodeAllows(node, PERMISSIONS.read, request.identities)) return refused(state, 'NoAuth', `${path} cannot be read by this caller`);
  if (absent) return { ...refused(state, 'Conflict', `${path} exists`), found: 'NodeExists' };
  const mismatch = versionMismatch(node, path, command);
  if (mismatch) return { ...refused(state, 'Conflict', mismatch), found: 'BadVersion' };
  return { kind: 'done', revision: state.revision };
}
