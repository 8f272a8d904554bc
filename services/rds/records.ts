/** The records of databases in Nuwa. */
import { hasCode, unless } from '../base/errors.ts';
import { childrenOf } from '../dayu/client.ts';
import type { NuwaClient } from '../nuwa/contract.ts';
import { DATABASES_PATH, type Database, databaseSchema, RdsError, REMOVED_PATH } from './contract.ts';

export const recordPath = (name: string): string => `${DATABASES_PATH}/${name}`;
export const parseRecord = (value: Uint8Array): Database => databaseSchema.parse(JSON.parse(Buffer.from(value).toString()));
const encode = (database: Database): Buffer => Buffer.from(JSON.stringify(databaseSchema.parse(database)));

/** Null removes a field. */
export type RecordChange = { [Field in keyof Database]?: Database[Field] | null };

export class Records {
  readonly #nuwa: NuwaClient;

  constructor(nuwa: NuwaClient) {
    this.#nuwa = nuwa;
  }

  list(): Promise<Database[]> {
    return this.#below(DATABASES_PATH);
  }

  removed(): Promise<Database[]> {
    return this.#below(REMOVED_PATH);
  }

  async find(name: string): Promise<Database | undefined> {
    try {
      return parseRecord((await this.#nuwa.get(recordPath(name))).value);
    } catch (error) {
      if (hasCode(error, 'NoNode', 'BadPath')) return undefined;
      throw error;
    }
  }

  /** Errors: UnknownDatabase. */
  async get(name: string): Promise<Database> {
    const found = await this.find(name);
    if (!found) throw new RdsError('UnknownDatabase', `there is no database ${name}; see: feitian rds ls`);
    return found;
  }

  async create(database: Database): Promise<void> {
    await this.#nuwa.create(recordPath(database.name), encode(database), { parents: true });
  }

  /** Only the workflow that holds the database's lock may call this. */
  async change(name: string, change: RecordChange): Promise<Database> {
    const before = await this.get(name);
    const fields = Object.entries({ ...before, ...change, revision: before.revision + 1 }).filter(([, value]) => value !== null);
    const after = Object.fromEntries(fields) as Database;
    await this.#nuwa.set(recordPath(name), encode(after));
    return after;
  }

  /** Frees the name. The record stays in the list of removed databases until `forget`. */
  async remove(database: Database, removedAtMs: number): Promise<void> {
    await this.#nuwa.transact([
      { kind: 'create', path: `${REMOVED_PATH}/${database.id}`, value: encode({ ...database, removedAtMs }), parents: true },
      { kind: 'delete', path: recordPath(database.name) },
    ]);
  }

  async forget({ id }: Database): Promise<void> {
    await deleteTree(this.#nuwa, `${REMOVED_PATH}/${id}`);
  }

  async #below(path: string): Promise<Database[]> {
    return (await childrenOf(this.#nuwa, path)).map(({ value }) => parseRecord(value));
  }
}

/** Does nothing if there is no such node. */
export async function deleteTree(nuwa: NuwaClient, path: string): Promise<void> {
  await nuwa.delete(path, { recursive: true }).catch(unless('NoNode'));
}
