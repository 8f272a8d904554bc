/** The table definition in an export's manifest, so that an import can recreate the table. DynamoDB's manifests lack this. */
import { z } from 'zod';
import { describeAttributes, describeIndexes, describeKeys } from '../describe.ts';
import { type Definition, expiryIndex, keyNames, visibleIndexes } from '../table.ts';

export const exportedTableSchema = z.object({
  /** The `CreateTable` request, without the table name. */
  parameters: z.record(z.string(), z.unknown()),
  /** Human-readable features of the table, such as `a stream`. */
  features: z.array(z.string().max(300)).max(50),
});

export type ExportedTable = z.infer<typeof exportedTableSchema>;

export const featuresOf = (table: Definition): string[] =>
  [
    ...visibleIndexes(table).map(({ name }) => `the index ${name}`),
    table.stream && 'a stream',
    expiryIndex(table) && 'a time to live',
    table.tags.length > 0 && 'tags',
    table.isProtected && 'deletion protection',
  ].filter((each) => typeof each === 'string');

export function exportedTable(table: Definition): ExportedTable {
  const used = new Set([table, ...visibleIndexes(table)].flatMap(keyNames));
  const parameters = {
    KeySchema: describeKeys(table),
    AttributeDefinitions: describeAttributes(table.attributes.filter(({ name }) => used.has(name))),
    ...describeIndexes(table.indexes, (index) => ({ IndexName: index.name, KeySchema: describeKeys(index), Projection: index.projection })),
    BillingMode: 'PAY_PER_REQUEST',
  };
  return { parameters, features: featuresOf(table) };
}
