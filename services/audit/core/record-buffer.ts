import { type AuditRecord, WINDOW_MS } from '../contract.ts';
import { budgetOf, isAnonymous, limitsOf, lossOf, type Subject } from './budget.ts';

/** Bounds a process's memory and journal, at about 15 MB for typical records. */
export const BUFFERED_MAX = 30_000;

/** The records of one process that the store has not confirmed. Invariant: each event is counted in exactly one record, which may be a `lost` one. */
export class RecordBuffer {
  readonly #writerId: string;
  readonly #unsent = new Map<string, AuditRecord>();
  /** The records of this window, by subject. */
  readonly #recent = new Map<string, AuditRecord>();
  readonly #spent = new Map<string, number>();
  /** Most events repeat the one before, and comparing with it is cheaper than building a key. */
  #last: AuditRecord | undefined;
  #window = -1;
  #sequence = 0;

  constructor(writerId: string) {
    this.#writerId = writerId;
  }

  get size(): number {
    return this.#unsent.size;
  }

  /** Counts an event. @returns its record, if that was not waiting to be sent yet */
  add(subject: Subject, nowMs: number): AuditRecord | undefined {
    const window = Math.floor(nowMs / WINDOW_MS);
    if (window !== this.#window) {
      this.#window = window;
      this.#recent.clear();
      this.#spent.clear();
      this.#last = undefined;
    }
    if (!this.#last || !isSame(this.#last, subject)) this.#last = this.#recent.get(keyOf(subject)) ?? this.#recordFor(subject, nowMs);
    const record = this.#last;
    record.count++;
    record.lastAtMs = Math.max(record.lastAtMs, nowMs);
    if (this.#unsent.has(record.id)) return undefined;
    this.#unsent.set(record.id, record);
    return record;
  }

  /** Takes over a record from the journal of another process. */
  adopt(record: AuditRecord): void {
    if (!record.id.startsWith(this.#writerId) && record.count > (this.#unsent.get(record.id)?.count ?? 0))
      this.#unsent.set(record.id, record);
  }

  /** Copies of the oldest unsent records. */
  unsent(limit = this.size): AuditRecord[] {
    const copies: AuditRecord[] = [];
    for (const record of this.#unsent.values()) if (copies.push({ ...record }) === limit) break;
    return copies;
  }

  /** A record that has counted more events meanwhile goes to the end of the queue. */
  confirm(sent: readonly AuditRecord[]): void {
    for (const { id, count } of sent) {
      const record = this.#unsent.get(id);
      this.#unsent.delete(id);
      if (record && record.count > count) this.#unsent.set(id, record);
    }
  }

  #recordFor(subject: Subject, nowMs: number): AuditRecord {
    const budget = budgetOf(subject);
    const { perWindow, characters } = limitsOf(budget);
    // Anonymous callers leave half of the buffer to the others.
    if (Math.max(this.size, this.#recent.size) >= (isAnonymous(budget) ? BUFFERED_MAX / 2 : BUFFERED_MAX))
      return this.#ensure('full', lossOf('the server had too many records, or could not reach the role shennong for too long'), nowMs);
    const spent = this.#spent.get(budget) ?? 0;
    if (spent >= perWindow)
      return this.#recent.get(budget) ?? this.#ensure(budget, storable(overflowOf(subject, budget), characters), nowMs);
    const stored = storable(subject, characters);
    const key = keyOf(stored);
    if (!this.#recent.has(key)) this.#spent.set(budget, spent + 1);
    return this.#ensure(key, stored, nowMs);
  }

  #ensure(key: string, subject: Subject, nowMs: number): AuditRecord {
    let record = this.#recent.get(key);
    if (record) return record;
    // The padding makes ids sort in the order of the events.
    const id = `${this.#writerId}-${(this.#sequence++).toString(36).padStart(8, '0')}`;
    record = { id, atMs: nowMs, lastAtMs: nowMs, count: 0, ...subject };
    this.#recent.set(key, record);
    return record;
  }
}

const keyOf = ({ entrance, user, owner, key, address, action, resource, outcome, reason }: Subject): string =>
  [entrance, user, owner, key, address, action, resource, outcome, reason].join('\0');

const isSame = (a: Subject, b: Subject): boolean =>
  a.resource === b.resource &&
  a.action === b.action &&
  a.key === b.key &&
  a.address === b.address &&
  a.outcome === b.outcome &&
  a.reason === b.reason &&
  a.entrance === b.entrance &&
  a.user === b.user &&
  a.owner === b.owner;

function overflowOf(subject: Subject, budget: string): Subject {
  const loss = lossOf(`more than ${limitsOf(budget).perWindow} records in a minute for: ${budget}`);
  const { entrance, user, owner, key, action } = subject;
  return isAnonymous(budget) ? { ...loss, entrance } : { ...loss, entrance, user, owner, key, action };
}

/** Shortens the texts that a caller chooses, and replaces what Postgres can't store: NUL and unpaired surrogates. */
function storable(subject: Subject, characters: number): Subject {
  const clean = (text: string): string =>
    (text.length > characters ? `${text.slice(0, characters)}…` : text).replace(/[\0\p{Cs}]/gu, '\ufffd');
  const { address, action, resource, reason } = subject;
  return { ...subject, address: clean(address), action: clean(action), resource: clean(resource), reason: clean(reason) };
}
