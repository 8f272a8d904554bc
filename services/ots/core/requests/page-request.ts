/**
 * Parses and checks the parameters that DynamoDB's `Query` and `Scan` share. Each call reads one page of items. DynamoDB reports constraint
 * violations together, so `fields` collects them until `throwIfInvalid`. `ReturnConsumedCapacity` is parsed into `capacity`.
 */
import type { Item } from '../../contract.ts';
import type { CapacityMode } from '../capacity.ts';
import { hasTypes } from '../check-keys.ts';
import { invalid, invalidParameter, withViolationPrefix } from '../errors.ts';
import { type Condition, pathsOf } from '../expressions/condition.ts';
import { legacyCondition, legacyTests } from '../expressions/legacy-parameters.ts';
import { parseCondition } from '../expressions/parse-condition.ts';
import type { Path } from '../expressions/path.ts';
import { checkNoMixedParameters, Placeholders } from '../expressions/placeholders.ts';
import type { Bounds, Fields } from '../fields.ts';
import { parseItem } from '../parse-value.ts';
import { allKeyNames, type Index, keyAttributes, keyNames, type Table, visibleIndexes } from '../table.ts';
import { itemCallTableName, projectionOf, returnCapacityOf } from './common.ts';
import { type KeyTest, keyTestsOf } from './key-condition.ts';

const SELECTIONS = ['SPECIFIC_ATTRIBUTES', 'COUNT', 'ALL_ATTRIBUTES', 'ALL_PROJECTED_ATTRIBUTES'] as const;

export interface PageRequest {
  readonly tableName: string;
  readonly indexName: string | undefined;
  /** Maximum number of items to read, whether they pass the filter or not. */
  readonly limit: number | undefined;
  readonly start: Item | undefined;
  /** Empty for a scan. */
  readonly keyTests: readonly KeyTest[];
  readonly filter: Condition | undefined;
  readonly projection: readonly Path[] | undefined;
  readonly select: (typeof SELECTIONS)[number] | undefined;
  readonly isConsistent: boolean;
  readonly capacity: CapacityMode | undefined;
}

/** Like `fields.integer`, with the error wording of `Query` and `Scan`. */
export function boundedInteger(fields: Fields, name: string, { min = 0, max = Number.POSITIVE_INFINITY }: Bounds): number | undefined {
  const number = fields.integer(name);
  const bound =
    number === undefined ? '' : number < min ? `greater than or equal to ${min}` : number > max ? `less than or equal to ${max}` : '';
  if (bound) fields.addViolationText(`Value at '${name}' failed to satisfy constraint: Member must have value ${bound}`);
  return number;
}

export function parsePageRequest(call: 'Query' | 'Scan', fields: Fields): PageRequest {
  const limit = boundedInteger(fields, 'Limit', { min: 1 });
  const [tableName, capacity] = [itemCallTableName(fields), returnCapacityOf(fields)];
  const [indexName, select] = [fields.name('IndexName'), fields.oneOf('Select', SELECTIONS)];
  fields.throwIfInvalid();
  const queryOnly = (name: string): string[] => (call === 'Query' ? [name] : []);
  const withValues = ['FilterExpression', ...queryOnly('KeyConditionExpression')];
  checkNoMixedParameters(
    fields,
    ['AttributesToGet', `${call}Filter`, 'ConditionalOperator', ...queryOnly('KeyConditions')],
    ['ProjectionExpression', ...withValues],
    `: ${withValues.map((name) => `${name} is null`).join(' and ')}`,
  );
  const placeholders = new Placeholders(fields, 'single');
  const conditionOf = (field: string): Condition | undefined =>
    fields.has(field) ? parseCondition(field, fields.text(field)!, placeholders) : undefined;
  const filter = conditionOf('FilterExpression') ?? legacyCondition(fields, `${call}Filter`);
  withViolationPrefix(() => checkSelect(fields, select));
  const keyTests = call === 'Query' ? keyTestsOf(conditionOf('KeyConditionExpression') ?? legacyKeyCondition(fields)) : [];
  const projection = projectionOf(fields, placeholders);
  placeholders.checkAllUsed();
  const start = fields.has('ExclusiveStartKey') ? parseItem(fields.raw('ExclusiveStartKey')) : undefined;
  const isConsistent = fields.boolean('ConsistentRead') ?? false;
  return { tableName, indexName, limit, start, keyTests, filter, projection, select, isConsistent, capacity };
}

function legacyKeyCondition(fields: Fields): Condition {
  const parts = legacyTests(fields, 'KeyConditions');
  if (parts.length === 0) throw invalid('Either the KeyConditions or KeyConditionExpression parameter must be specified in the request.');
  return { kind: 'AND', parts };
}

function checkSelect(fields: Fields, select: PageRequest['select']): void {
  const projectionField = ['AttributesToGet', 'ProjectionExpression'].find((name) => fields.has(name));
  if (select === 'SPECIFIC_ATTRIBUTES' && !projectionField)
    throw invalid('Must specify the AttributesToGet or ProjectionExpression when choosing to get SPECIFIC_ATTRIBUTES');
  if (select && select !== 'SPECIFIC_ATTRIBUTES' && projectionField)
    throw invalid(`Cannot specify the ${projectionField} when choosing to get ${select === 'COUNT' ? 'only the Count' : select}`);
  if (select === 'ALL_PROJECTED_ATTRIBUTES' && !fields.has('IndexName'))
    throw invalid('ALL_PROJECTED_ATTRIBUTES can be used only when Querying using an IndexName');
}

/** Checks that the request fits the table. @returns the index that it reads, if any */
export function checkPageRequest(table: Table, request: PageRequest): Index | undefined {
  const index = request.indexName === undefined ? undefined : readableIndex(table, request);
  const { start, filter } = request;
  const attributes = [...keyAttributes(table), ...(index ? keyAttributes(index) : [])];
  const names = allKeyNames(table, index);
  if (start && (Object.keys(start).length !== names.length || !hasTypes(start, attributes)))
    throw invalid('The provided starting key is invalid');
  const [nested] = (filter ? pathsOf(filter) : []).find((path) => path.length > 1 && names.includes(path[0])) ?? [];
  if (nested !== undefined)
    throw invalid(
      `Key attributes must be scalars; list random access '[]' and map lookup '.' are not allowed: ${keyNames(table).includes(nested) ? 'Key' : 'IndexKey'}: ${nested}`,
    );
  return index;
}

function readableIndex(table: Table, { indexName, isConsistent, select }: PageRequest): Index {
  const index = visibleIndexes(table).find(({ name }) => name === indexName);
  if (!index) throw invalid(`The table does not have the specified index: ${indexName}`);
  if (index.kind === 'local') return index;
  if (isConsistent) throw invalid('Consistent reads are not supported on global secondary indexes');
  // An index that is still backfilling would return only some of the items.
  if (!index.isFilled) throw invalid(`Cannot read from backfilling global secondary index: ${indexName}`);
  if (select === 'ALL_ATTRIBUTES' && index.projection.ProjectionType !== 'ALL')
    throw invalidParameter(
      `Select type ALL_ATTRIBUTES is not supported for global secondary index ${indexName} because its projection type is not ALL`,
    );
  return index;
}
