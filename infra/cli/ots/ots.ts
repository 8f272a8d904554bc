import type { Command } from 'commander';
import { registerExportImport } from './ots-copies.ts';
import { registerDatabase } from './ots-database.ts';
import { registerItems } from './ots-items.ts';
import { registerLimit } from './ots-limit.ts';
import { registerTables } from './ots-tables.ts';

/** `feitian ots …`: key-value tables with DynamoDB's protocol. `registerLimit` adds rate limits; `registerDatabase` adds `restore` and `use`. */
export function register(program: Command): void {
  const ots = program.command('ots').description("tables that programs reach by key, with DynamoDB's protocol");
  registerTables(ots);
  registerItems(ots);
  registerLimit(ots);
  registerExportImport(ots);
  registerDatabase(ots);
}
