/** Stores the record (the desired state) of each RDS database in Nuwa. */
import { ignoreCodes } from '../base/errors.ts';
import { decodeRecord, encodeRecord, RecordStore } from '../keepers/client.ts';
import type { RecordChange } from '../keepers/contract.ts';
import type { NuwaClient } from '../nuwa/contract.ts';
import { DATABASES_PATH, type Database, databaseSchema, RdsError, REMOVED_PATH } from './contract.ts';

export const recordPath = (name: string): string => `${DATABASES_PATH}/${name}`;
export const parseRecord = (value: Uint8Array): Database => databaseSchema.parse(decodeRecord(value));
const encode = (database: Database): Buffer => encodeRecord(databaseSchema.parse(database));

export class DatabaseRecords extends RecordStore<Database> {
  protected readonly directory = DATABASES_PATH;
  protected readonly parse = parseRecord;

  protected unknown(name: string): never {
    throw new RdsError('UnknownDatabase', `there is no database ${name}; see: feitian rds ls`);
  }

  removed(): Promise<Database[]> {
    return this.list(REMOVED_PATH);
  }

  async create(database: Database): Promise<void> {
    await this.nuwa.create(recordPath(database.name), encode(database), { parents: true });
  }

  /** Only the workflow that holds the database's lock may call this. */
  async change(name: string, change: RecordChange<Database>): Promise<Database> {
    const before = await this.get(name);
    const fields = Object.entries({ ...before, ...change, revision: before.revision + 1 }).filter(([, value]) => value !== null);
    const after = Object.fromEntries(fields) as Database;
    await this.nuwa.set(recordPath(name), encode(after));
    return after;
  }

  /** Frees the name. The record stays in the list of removed databases until `forget`. */
  async remove(database: Database, removedAtMs: number): Promise<void> {
    await this.nuwa.transact([
      { kind: 'create', path: `${REMOVED_PATH}/${database.id}`, value: encode({ ...database, removedAtMs }), parents: true },
      { kind: 'delete', path: recordPath(database.name) },
    ]);
  }

  async forget({ id }: Database): Promise<void> {
    await deleteTree(this.nuwa, `${REMOVED_PATH}/${id}`);
  }
}

/** Deletes a path in Nuwa with everything below it, if it exists. */
export async function deleteTree(nuwa: NuwaClient, path: string): Promise<void> {
  await nuwa.delete(path, { recursive: true }).catch(ignoreCodes('NoNode'));
}
