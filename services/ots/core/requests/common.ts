/** Parsers for the fields that several calls of DynamoDB's API share. */
import { CAPACITY_MODES, type CapacityMode } from '../capacity.ts';
import { invalid } from '../errors.ts';
import { legacyProjection } from '../expressions/legacy-parameters.ts';
import { parseProjection } from '../expressions/parse-projection.ts';
import type { Path } from '../expressions/path.ts';
import { checkNoMixedParameters, Placeholders } from '../expressions/placeholders.ts';
import { type Fields, isName, tableNameIn } from '../fields.ts';

/** Reads `TableName` in calls on items, such as `GetItem`, whose error messages are shorter than those of other calls. */
export function itemCallTableName(fields: Fields): string {
  const text = fields.require('TableName').text('TableName');
  if (text === '') {
    fields.addViolationText("Value at 'TableName' failed to satisfy constraint: Member must have length greater than or equal to 1");
    fields.throwIfInvalid();
  }
  if (text !== undefined && text.length < 3) fields.text('TableName', { min: 3 });
  else fields.name('TableName');
  return tableNameIn(text ?? '');
}

/** Reads `TableName` in calls on tables, such as `DescribeTable`, where it is checked before all other fields. */
export function tableNameOf(fields: Fields): string {
  const text = fields.text('TableName');
  if (text === undefined) throw invalid("The parameter 'TableName' is required but was not present in the request");
  const { length } = tableNameIn(text);
  if (length < 3 || length > 255) throw invalid('TableName must be at least 3 characters long and at most 255 characters long');
  const name = fields.name('TableName')!;
  fields.throwIfInvalid();
  return name;
}

/** Reads the table name from a field that holds a table's ARN. */
export function tableNameOfArn(fields: Fields, field = 'ResourceArn'): string {
  const arn = fields.text(field);
  if (!arn) throw invalid('Invalid TableArn');
  const name = tableNameIn(arn);
  if (name === arn || !isName(name)) throw invalid(`Invalid TableArn: Invalid ResourceArn provided as input ${arn}`);
  return name;
}

export const returnCapacityOf = (fields: Fields): CapacityMode | undefined => fields.oneOf('ReturnConsumedCapacity', CAPACITY_MODES);

export const wantsCollectionSizes = (fields: Fields): boolean => fields.oneOf('ReturnItemCollectionMetrics', ['SIZE', 'NONE']) === 'SIZE';

/** The attribute paths to return; undefined for whole items. */
export function projectionOf(fields: Fields, placeholders: Placeholders): Path[] | undefined {
  const text = fields.text('ProjectionExpression');
  return text === undefined ? legacyProjection(fields) : parseProjection(text, placeholders);
}

/** Like `projectionOf`, for requests that have no other expression. */
export function standaloneProjectionOf(fields: Fields): Path[] | undefined {
  checkNoMixedParameters(fields, ['AttributesToGet'], ['ProjectionExpression']);
  const placeholders = new Placeholders(fields, 'single');
  const projection = projectionOf(fields, placeholders);
  placeholders.checkAllUsed();
  return projection;
}
