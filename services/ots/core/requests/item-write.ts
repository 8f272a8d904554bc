/** Parses, validates and applies a write of one item, alone or as part of a transaction. */
import { type Item, OtsError } from '../../contract.ts';
import { checkIndexKeys, checkItem, checkKey } from '../check-keys.ts';
import { EarlyValidationError, invalid, invalidParameter } from '../errors.ts';
import { type Condition, conditionHolds } from '../expressions/condition.ts';
import { legacyActions, legacyCondition } from '../expressions/legacy-parameters.ts';
import { parseCondition } from '../expressions/parse-condition.ts';
import { parseUpdate } from '../expressions/parse-update.ts';
import { checkNoMixedParameters, Placeholders } from '../expressions/placeholders.ts';
import { type Action, applyUpdate, WRONG_OPERAND } from '../expressions/update.ts';
import type { Fields } from '../fields.ts';
import { type ErrorWording, parseItem, TOO_DEEP } from '../parse-value.ts';
import { type Definition, keyNames } from '../table.ts';
import { depthOf, ITEM_BYTES_MAX, itemBytes, NESTING_MAX } from '../value.ts';

export const WRITE_KINDS = ['ConditionCheck', 'Put', 'Delete', 'Update'] as const;
export type WriteKind = (typeof WRITE_KINDS)[number];

export interface ItemWrite {
  readonly kind: WriteKind;
  /** The key, or for `Put` the whole item. */
  readonly item: Item;
  readonly condition?: Condition | undefined;
  readonly actions: readonly Action[];
  /** Whether the actions come from `AttributeUpdates`. */
  readonly isLegacy?: boolean;
  /** Whether the error for a failed condition includes the item. */
  readonly showsItemOnFailure?: boolean;
}

/** Collects errors about missing or invalid simple fields in `fields`, without throwing. Call `fields.check` after this, and then `parseWrite`. */
export function validateWriteFields(kind: WriteKind, fields: Fields): void {
  fields.require(kind === 'Put' ? 'Item' : 'Key').oneOf('ReturnValuesOnConditionCheckFailure', ['ALL_OLD', 'NONE']);
}

/** `wording` selects the error texts, because DynamoDB words a few errors differently in a batch or a transaction. */
export function parseWrite(kind: WriteKind, fields: Fields, wording: ErrorWording): ItemWrite {
  const item = kind === 'Put' ? parseWholeItem(fields.raw('Item'), wording) : parseItem(fields.raw('Key'), wording);
  const isUpdate = kind === 'Update';
  checkNoMixedParameters(
    fields,
    [...(isUpdate ? ['AttributeUpdates'] : []), 'Expected', 'ConditionalOperator'],
    [...(isUpdate ? ['UpdateExpression'] : []), 'ConditionExpression'],
  );
  const placeholders = new Placeholders(fields, wording);
  const [update, text] = [fields.text('UpdateExpression'), fields.text('ConditionExpression')];
  const actions = !isUpdate ? [] : update === undefined ? legacyActions(fields) : parseUpdate(update, placeholders);
  const condition = text === undefined ? legacyCondition(fields, 'Expected') : parseCondition('ConditionExpression', text, placeholders);
  placeholders.checkAllUsed();
  const showsItemOnFailure = fields.text('ReturnValuesOnConditionCheckFailure') === 'ALL_OLD';
  return { kind, item, condition, actions, isLegacy: update === undefined, showsItemOnFailure };
}

export function parseWholeItem(json: unknown, wording: ErrorWording): Item {
  const item = parseItem(json, wording);
  if (itemBytes(item) > ITEM_BYTES_MAX) throw new EarlyValidationError('Item size has exceeded the maximum allowed size');
  return item;
}

export function checkWrite(table: Definition, { kind, item, actions }: ItemWrite): void {
  if (kind === 'Put') checkItem(table, item);
  else checkKey(table, item);
  const keyAction = actions.find(({ path }) => keyNames(table).includes(path[0]));
  if (keyAction) throw invalidParameter(`Cannot update attribute ${keyAction.path[0]}. This attribute is part of the key`);
}

/** The item after the write; undefined if there is none. Errors: ConditionalCheckFailedException, ValidationException. */
export function applyWrite(table: Definition, write: ItemWrite, before: Item | undefined): Item | undefined {
  if (write.condition && !conditionHolds(write.condition, before)) {
    const details = write.showsItemOnFailure && before ? { Item: before } : {};
    throw new OtsError('ConditionalCheckFailedException', 'The conditional request failed', { details });
  }
  switch (write.kind) {
    case 'Put':
      return write.item;
    case 'Delete':
      return undefined;
    case 'ConditionCheck':
      return before;
    case 'Update':
      return updated(table, write, before ?? write.item);
  }
}

function updated(table: Definition, { actions, isLegacy }: ItemWrite, before: Item): Item {
  const after = applyUpdate(before, actions, isLegacy ? 'Type mismatch for attribute to update' : WRONG_OPERAND);
  if (itemBytes(after) > ITEM_BYTES_MAX) throw invalid('Item size to update has exceeded the maximum allowed size');
  if (depthOf({ M: after }) > NESTING_MAX + 1) throw invalid(TOO_DEEP);
  checkIndexKeys(table, after, before);
  return after;
}
