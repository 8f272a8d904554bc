import type { SlotHolder } from '../../slots-contract.ts';

/**
 * Who holds the slots of each connection. A container holds its slots while it is granted or its node has a lease for it. So they stay taken while a
 * stopped program uses its grace period, and after a restart of FuxiMaster, before the TaskMaster has reported.
 */
export class SlotTable {
  /** By the lease's path in Nuwa. */
  readonly leases = new Map<string, SlotHolder>();
  /** By connection and container. `references` counts the container's grant and its leases. */
  readonly #held = new Map<string, Map<string, { holder: SlotHolder; references: number }>>();

  count(connection: string): number {
    return this.#held.get(connection)?.size ?? 0;
  }

  holdersOf(connection: string): SlotHolder[] {
    return [...(this.#held.get(connection)?.values() ?? [])].map(({ holder }) => holder);
  }

  setLease(path: string, holder: SlotHolder | undefined): void {
    const known = this.leases.get(path);
    if (known) this.reference(known, -1);
    this.leases.delete(path);
    if (!holder) return;
    this.leases.set(path, holder);
    this.reference(holder, 1);
  }

  reference(holder: SlotHolder, change: 1 | -1): void {
    for (const connection of holder.connections) {
      const held = this.#held.get(connection) ?? new Map();
      const references = (held.get(holder.container)?.references ?? 0) + change;
      if (references > 0) held.set(holder.container, { holder, references });
      else held.delete(holder.container);
      if (held.size > 0) this.#held.set(connection, held);
      else this.#held.delete(connection);
    }
  }
}
