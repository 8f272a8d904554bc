/** The guests' records and the quotas, in Nuwa. */
import { hasCode, unless } from '../base/errors.ts';
import { childrenOf } from '../dayu/client.ts';
import type { NuwaClient, Operation } from '../nuwa/contract.ts';
import { EcsError, GUEST_RECORDS_PATH, type Guest, type GuestRef, guestSchema, keysPath, QUOTAS_PATH, type Quotas } from './contract.ts';
import { assertQuotas } from './core/quota.ts';

const recordPath = (name: string): string => `${GUEST_RECORDS_PATH}/${name}`;
const parse = (value: Uint8Array): unknown => JSON.parse(Buffer.from(value).toString());
const encode = (data: unknown): Buffer => Buffer.from(JSON.stringify(data));
/** Preserves unknown fields, because a keeper runs its old code through an upgrade and also writes the record. */
export const parseGuest = (value: Uint8Array): Guest => guestSchema.loose().parse(parse(value));

export class Guests {
  readonly #nuwa: NuwaClient;

  constructor(nuwa: NuwaClient) {
    this.#nuwa = nuwa;
  }

  async list(): Promise<Guest[]> {
    return (await childrenOf(this.#nuwa, GUEST_RECORDS_PATH)).map(({ value }) => parseGuest(value));
  }

  async find(name: string): Promise<Guest | undefined> {
    return (await this.#read(name))?.machine;
  }

  /** Errors: UnknownMachine. */
  async get(name: string): Promise<Guest> {
    return (await this.find(name)) ?? unknown(name);
  }

  /** Changes one record. `decide` may be called several times, and returns undefined for no change. Errors: UnknownMachine, those of `decide`. */
  update({ name, id }: GuestRef, decide: (guest: Guest) => Partial<Guest> | undefined): Promise<Guest> {
    return retryOnConflict(async () => {
      const found = await this.#read(name);
      if (found?.machine.id !== id) return unknown(name);
      const change = decide(found.machine);
      if (!change) return found.machine;
      const after = { ...found.machine, ...change, revision: found.machine.revision + 1 };
      await this.#nuwa.set(recordPath(name), encode(after), { version: found.version });
      return after;
    });
  }

  /**
   * Adds or changes records atomically with respect to all others, for changes that take quota, an address or a port. `decide` returns the changed
   * records, and may be called several times. Errors: QuotaExceeded, those of `decide`.
   */
  admit(decide: (all: Guest[]) => Guest[] | Promise<Guest[]>): Promise<Guest[]> {
    return retryOnConflict(async () => {
      const { quotas, write } = await this.#quotas();
      const nodes = await childrenOf(this.#nuwa, GUEST_RECORDS_PATH);
      const all = nodes.map(({ value }) => parseGuest(value));
      const changed = (await decide(all)).map((guest) => ({ ...guest, revision: guest.revision + 1 }));
      assertQuotas(quotas, all, [...all.filter(({ name }) => !changed.some((each) => each.name === name)), ...changed]);
      const operations = changed.map((guest): Operation => {
        const [path, value] = [recordPath(guest.name), encode(guest)];
        const version = nodes.find((node) => node.path === path)?.version;
        return version === undefined ? { kind: 'create', path, value, parents: true } : { kind: 'set', path, value, version };
      });
      await this.#nuwa.transact([write(quotas), ...operations]);
      return changed;
    });
  }

  async remove({ name, id }: GuestRef): Promise<void> {
    await this.#nuwa.delete(keysPath(id)).catch(unless('NoNode'));
    if ((await this.find(name))?.id === id) await this.#nuwa.delete(recordPath(name)).catch(unless('NoNode'));
  }

  async quotas(): Promise<Quotas> {
    return (await this.#quotas()).quotas;
  }

  changeQuotas(decide: (quotas: Quotas) => Quotas): Promise<Quotas> {
    return retryOnConflict(async () => {
      const { quotas, write } = await this.#quotas();
      const after = decide(quotas);
      await this.#nuwa.transact([write(after)]);
      return after;
    });
  }

  /** Reads the quotas. The operation from `write` fails if they have been written since. */
  async #quotas(): Promise<{ quotas: Quotas; write(quotas: Quotas): Operation }> {
    const path = QUOTAS_PATH;
    const node = await this.#nuwa.get(path).catch(unless('NoNode'));
    if (!node) return { quotas: {}, write: (quotas) => ({ kind: 'create', path, value: encode(quotas), parents: true }) };
    return {
      quotas: parse(node.value) as Quotas,
      write: (quotas) => ({ kind: 'set', path, value: encode(quotas), version: node.version }),
    };
  }

  async #read(name: string): Promise<{ machine: Guest; version: number } | undefined> {
    try {
      const { value, version } = await this.#nuwa.get(recordPath(name));
      return { machine: parseGuest(value), version };
    } catch (error) {
      if (hasCode(error, 'NoNode', 'BadPath')) return undefined;
      throw error;
    }
  }
}

function unknown(name: string): never {
  throw new EcsError('UnknownMachine', `there is no guest ${name}; see: feitian ecs ls`);
}

/** Retries an optimistic read-modify-write until it has no conflict. */
async function retryOnConflict<T>(change: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await change();
    } catch (error) {
      if (!hasCode(error, 'BadVersion', 'NodeExists', 'NoNode')) throw error;
    }
  }
}
