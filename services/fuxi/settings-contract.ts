import { z } from 'zod';
import { tryOr } from '../base/errors.ts';
import type { NuwaNode } from '../nuwa/contract.ts';
import { groupSettingsSchema } from './groups-contract.ts';

/** A collection of FuxiMaster's settings in Nuwa: a directory with one entry (a Nuwa node) per name, whose value is JSON. */
export class StoredSettings<T> {
  readonly path: string;
  readonly #schema: z.ZodType<T>;

  constructor(path: string, schema: z.ZodType<T>) {
    this.path = path;
    this.#schema = schema;
  }

  nodeOf(name: string): string {
    return `${this.path}/${encodeURIComponent(name)}`;
  }

  /** Decodes a node into its name and value. @returns undefined if the value is not valid */
  read({ path, value }: Pick<NuwaNode, 'path' | 'value'>): [string, T] | undefined {
    return tryOr(
      () => [decodeURIComponent(path.slice(this.path.length + 1)), this.#schema.parse(JSON.parse(Buffer.from(value).toString()))],
      undefined,
    );
  }
}

export const storedGroups = new StoredSettings('/fuxi/groups', groupSettingsSchema);
/** The drain reason of each drained node, by node name. */
export const storedDrains = new StoredSettings('/fuxi/drained', z.string());
