import { ignoreCodes } from '../base/errors.ts';
import { childrenOf } from '../dayu/client.ts';
import type { NuwaClient } from '../nuwa/contract.ts';

export const decodeRecord = (value: Uint8Array): unknown => JSON.parse(Buffer.from(value).toString());
export const encodeRecord = (record: unknown): Buffer => Buffer.from(JSON.stringify(record));

/** Reads the records (the desired state of each database or guest) in one directory of Nuwa, by name. RDS and ECS subclass it to add writes. */
export abstract class RecordStore<Fields> {
  protected readonly nuwa: NuwaClient;
  protected abstract readonly directory: string;
  protected abstract parse(value: Uint8Array): Fields;
  /** Throws the service's error for a name without a record. */
  protected abstract unknown(name: string): never;

  constructor(nuwa: NuwaClient) {
    this.nuwa = nuwa;
  }

  async list(directory = this.directory): Promise<Fields[]> {
    return (await childrenOf(this.nuwa, directory)).map(({ value }) => this.parse(value));
  }

  async find(name: string): Promise<Fields | undefined> {
    return (await this.read(name))?.record;
  }

  async get(name: string): Promise<Fields> {
    return (await this.find(name)) ?? this.unknown(name);
  }

  protected async read(name: string): Promise<{ record: Fields; version: number } | undefined> {
    const node = await this.nuwa.get(`${this.directory}/${name}`).catch(ignoreCodes('NoNode')).catch(ignoreCodes('BadPath'));
    return node && { record: this.parse(node.value), version: node.version };
  }
}
