import { z } from 'zod';
import type { NuwaNode } from '../nuwa/contract.ts';
import { groupSettingsSchema } from './groups-contract.ts';

/** Settings of operators in Nuwa: a node for each name, with its value as JSON. */
export class Stored<T> {
  readonly path: string;
  readonly #schema: z.ZodType<T>;

  constructor(path: string, schema: z.ZodType<T>) {
    this.path = path;
    this.#schema = schema;
  }

  nodeOf(name: string): string {
    return `${this.path}/${encodeURIComponent(name)}`;
  }

  /** @returns nothing if the value is not valid */
  read({ path, value }: Pick<NuwaNode, 'path' | 'value'>): [string, T] | undefined {
    try {
      return [decodeURIComponent(path.slice(this.path.length + 1)), this.#schema.parse(JSON.parse(Buffer.from(value).toString()))];
    } catch {
      return undefined;
    }
  }
}

/** Quota groups by name. */
export const storedGroups = new Stored('/fuxi/groups', groupSettingsSchema);
/** The reasons why nodes get no new work, by the name of the node. */
export const storedDrains = new Stored('/fuxi/drained', z.string());
