/** The key options of `ots create` and `ots import`. */
import { InvalidArgumentError } from 'commander';
import { describeAttributes, describeKeys } from '../../../services/ots/core/describe.ts';
import type { KeyAttribute } from '../../../services/ots/core/table.ts';

export interface KeyOptions {
  key: KeyAttribute;
  sort?: KeyAttribute;
}

export const KEY_OPTION = [
  '--key <name[:type]>',
  'the partition key. Its type is S for text (the default), N for numbers or B for bytes',
  keyAttribute,
] as const;
export const SORT_OPTION = [
  '--sort <name[:type]>',
  'the sort key, which orders the items with the same partition key',
  keyAttribute,
] as const;

/** Builds a `CreateTable` request. */
export function newTable(TableName: string, options: KeyOptions): object {
  const [partition, sort] = [[options.key], options.sort ? [options.sort] : []];
  return {
    TableName,
    KeySchema: describeKeys({ partition, sort }),
    AttributeDefinitions: describeAttributes([...partition, ...sort]),
    BillingMode: 'PAY_PER_REQUEST',
  };
}

/** Parses `name[:type]`. A name with a colon needs an explicit type, so that a mistyped type does not become part of the name. */
function keyAttribute(text: string): KeyAttribute {
  const [, name, type = 'S'] = /^(.+):([SNB])$/is.exec(text) ?? /^([^:]+)$/.exec(text) ?? [];
  if (name === undefined) throw new InvalidArgumentError('not a key such as id, id:S, at:N or hash:B.');
  return { name, type: type.toUpperCase() as KeyAttribute['type'] };
}
