/** Parses the actions of DynamoDB's `TransactWriteItems`, and builds the cancellation reasons of a failed transaction. */
import { OtsError } from '../../contract.ts';
import { EmptyKey } from '../check-keys.ts';
import { invalid } from '../errors.ts';
import type { Fields } from '../fields.ts';
import { itemBytes, valueBytes } from '../value.ts';
import { type ItemWrite, parseWrite, validateWriteFields, WRITE_KINDS } from './item-write.ts';

const ACTIONS_MAX = 100;
const BYTES_MAX = 4 * 2 ** 20;

export function readActions(fields: Fields): Fields[] {
  const actions = fields.require('TransactItems').objects('TransactItems', { min: 1, max: ACTIONS_MAX });
  fields.throwIfInvalid();
  return actions!;
}

export function parseTransaction(fields: Fields): (ItemWrite & { tableName: string })[] {
  const parts = readActions(fields).map((action) => {
    const [kind, other] = WRITE_KINDS.filter((each) => action.has(each));
    if (!kind) throw invalid('Invalid Request: TransactWriteRequest should contain Delete or Put or Update request');
    if (other) throw invalid('TransactItems can only contain one of Check, Put, Update or Delete');
    const part = action.object(kind)!.require('TableName');
    validateWriteFields(kind, part);
    if (kind === 'Update') part.require('UpdateExpression');
    if (kind === 'ConditionCheck') part.require('ConditionExpression');
    return { kind, part, tableName: part.name('TableName')! };
  });
  fields.throwIfInvalid();
  const writes = parts.map(({ kind, part, tableName }) => ({ ...parseWrite(kind, part, 'batch'), tableName }));
  const givenBytes = ({ item, actions }: ItemWrite): number =>
    actions.reduce(
      (sum, action) => sum + (action.kind === 'SET' && action.term.kind === 'value' ? valueBytes(action.term.value) : 0),
      itemBytes(item),
    );
  if (writes.reduce((sum, write) => sum + givenBytes(write), 0) > BYTES_MAX)
    throw invalid(
      'Collection size of items exceeded, which can also be caused by the aggregate size of the items in the transaction exceeding the 4MB limit',
    );
  return writes;
}

/** Tries every action. If any fails, cancels the transaction with a reason for each. With `refusesEmptyKeys`, an EmptyKey error is thrown instead. */
export function runAllOrCancel<Action, Result>(
  actions: readonly Action[],
  run: (action: Action, position: number) => Result,
  { refusesEmptyKeys = false } = {},
): Result[] {
  const results: Result[] = [];
  const reasons = actions.map((action, position) => {
    try {
      results.push(run(action, position));
      return { Code: 'None' };
    } catch (error) {
      if (!(error instanceof OtsError) || (refusesEmptyKeys && error instanceof EmptyKey)) throw error;
      return {
        Code: error.code === 'ValidationException' ? 'ValidationError' : 'ConditionalCheckFailed',
        Message: error.reason,
        ...error.details,
      };
    }
  });
  if (results.length === actions.length) return results;
  const message = `Transaction cancelled, please refer cancellation reasons for specific reasons [${reasons.map(({ Code }) => Code).join(', ')}]`;
  throw new OtsError('TransactionCanceledException', message, { details: { CancellationReasons: reasons } });
}

/** JSON with sorted keys, so that equal requests have equal text. */
export const canonicalJson = (json: unknown): string =>
  JSON.stringify(json, (_name, value: unknown) =>
    typeof value !== 'object' || value === null || Array.isArray(value)
      ? value
      : Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1))),
  );
