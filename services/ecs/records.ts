/** Stores the guests' records (their desired state) and the quotas in Nuwa. Both workflows and keepers write, so every write is a compare-and-set. */
import { hasCode, ignoreCodes } from '../base/errors.ts';
import { childrenOf } from '../dayu/client.ts';
import { decodeRecord, encodeRecord, RecordStore } from '../keepers/client.ts';
import type { Operation } from '../nuwa/contract.ts';
import { EcsError, GUEST_RECORDS_PATH, type Guest, type GuestRef, guestSchema, keysPath, QUOTAS_PATH, type Quotas } from './contract.ts';
import { assertQuotas } from './core/quota.ts';

const recordPath = (name: string): string => `${GUEST_RECORDS_PATH}/${name}`;
/** Preserves unknown fields, because a keeper runs its old code through an upgrade and also writes the record. */
export const parseGuest = (value: Uint8Array): Guest => guestSchema.loose().parse(decodeRecord(value));

export class Guests extends RecordStore<Guest> {
  protected readonly directory = GUEST_RECORDS_PATH;
  protected readonly parse = parseGuest;

  protected unknown(name: string): never {
    throw new EcsError('UnknownMachine', `there is no guest ${name}; see: feitian ecs ls`);
  }

  /** Changes one record. `decide` may be called several times, and returns undefined for no change. Errors: UnknownMachine, those of `decide`. */
  update({ name, id }: GuestRef, decide: (guest: Guest) => Partial<Guest> | undefined): Promise<Guest> {
    return retryOnConflict(async () => {
      const found = await this.read(name);
      if (found?.record.id !== id) return this.unknown(name);
      const change = decide(found.record);
      if (!change) return found.record;
      const after = { ...found.record, ...change, revision: found.record.revision + 1 };
      await this.nuwa.set(recordPath(name), encodeRecord(after), { version: found.version });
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
      const nodes = await childrenOf(this.nuwa, GUEST_RECORDS_PATH);
      const all = nodes.map(({ value }) => parseGuest(value));
      const changed = (await decide(all)).map((guest) => ({ ...guest, revision: guest.revision + 1 }));
      assertQuotas(quotas, all, [...all.filter(({ name }) => !changed.some((each) => each.name === name)), ...changed]);
      const operations = changed.map((guest): Operation => {
        const [path, value] = [recordPath(guest.name), encodeRecord(guest)];
        const version = nodes.find((node) => node.path === path)?.version;
        return version === undefined ? { kind: 'create', path, value, parents: true } : { kind: 'set', path, value, version };
      });
      await this.nuwa.transact([write(quotas), ...operations]);
      return changed;
    });
  }

  async remove({ name, id }: GuestRef): Promise<void> {
    await this.nuwa.delete(keysPath(id)).catch(ignoreCodes('NoNode'));
    if ((await this.find(name))?.id === id) await this.nuwa.delete(recordPath(name)).catch(ignoreCodes('NoNode'));
  }

  async quotas(): Promise<Quotas> {
    return (await this.#quotas()).quotas;
  }

  changeQuotas(decide: (quotas: Quotas) => Quotas): Promise<Quotas> {
    return retryOnConflict(async () => {
      const { quotas, write } = await this.#quotas();
      const after = decide(quotas);
      await this.nuwa.transact([write(after)]);
      return after;
    });
  }

  /** Reads the quotas. `write` builds a Nuwa operation that stores new quotas, and that fails if the quotas were written after this read. */
  async #quotas(): Promise<{ quotas: Quotas; write(quotas: Quotas): Operation }> {
    const path = QUOTAS_PATH;
    const node = await this.nuwa.get(path).catch(ignoreCodes('NoNode'));
    if (!node) return { quotas: {}, write: (quotas) => ({ kind: 'create', path, value: encodeRecord(quotas), parents: true }) };
    return {
      quotas: decodeRecord(node.value) as Quotas,
      write: (quotas) => ({ kind: 'set', path, value: encodeRecord(quotas), version: node.version }),
    };
  }
}

async function retryOnConflict<T>(change: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await change();
    } catch (error) {
      if (!hasCode(error, 'BadVersion', 'NodeExists', 'NoNode')) throw error;
    }
  }
}
