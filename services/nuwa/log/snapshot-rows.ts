import { BytesReader } from '../core/member/bytes-reader.ts';
import { BytesWriter } from '../core/member/bytes-writer.ts';
import type { AclRow, NodeRow } from '../core/tree/snapshot.ts';

/**
 * Encodes the tree nodes in one frame (checksummed record) of a Nuwa snapshot, one row each. There can be millions, and a starting server must read
 * them all. So fields have no names, a byte of flags says which optional fields are present, and a repeated text (creator or owner) is replaced by a
 * number. MessagePack would take 20 % more space and twice the time (measured with 1,000,000 nodes of 100 bytes). The fields of a row, by flag:
 *
 *   flags, path, value, createRevision, createdAtMs, creator
 *   CHANGED     version, modifyRevision, modifiedAtMs          otherwise unchanged since its creation
 *   DIRECTORY   nextSequence, childVersion, childRevision      otherwise it never had children
 *   OWNED       the session
 *   TTL         ttlMs
 *   ACL         count; each: permissions, scheme, id
 *   ACL_CHANGED aclVersion
 *   NO_VALUE                                               created without a value; the value is empty
 */
const CHANGED = 1;
const DIRECTORY = 2;
const OWNED = 4;
const CONTAINER = 8;
const TTL = 16;
const ACL = 32;
const ACL_CHANGED = 64;
const NO_VALUE = 128;

export class NodeRowsWriter {
  readonly #writer = new BytesWriter();
  readonly #texts = new Map<string, number>();
  #rows = 0;

  get rows(): number {
    return this.#rows;
  }

  get bytes(): number {
    return this.#writer.size;
  }

  add(row: NodeRow): void {
    const [path, value, version, createRevision, modifyRevision, createdAtMs, modifiedAtMs, creator, owner] = row;
    const nextSequence = row[9];
    const childVersion = row[10];
    const childRevision = row[11];
    const ttlMs = row[13];
    const aclVersion = row[14];
    const acl = row[15];
    const writer = this.#writer;
    const changed = version > 0 || modifyRevision !== createRevision || modifiedAtMs !== createdAtMs;
    const directory = nextSequence > 0 || childVersion > 0 || childRevision !== createRevision;
    writer.byte(
      (changed ? CHANGED : 0) |
        (directory ? DIRECTORY : 0) |
        (owner === null ? 0 : OWNED) |
        (row[12] ? CONTAINER : 0) |
        (ttlMs === null ? 0 : TTL) |
        (acl ? ACL : 0) |
        (aclVersion > 0 ? ACL_CHANGED : 0) |
        (value === null ? NO_VALUE : 0),
    );
    writer.text(path);
    writer.packed(value ?? '');
    writer.uint(createRevision);
    writer.uint(createdAtMs);
    this.#text(creator);
    if (changed) {
      writer.uint(version);
      writer.uint(modifyRevision);
      writer.uint(modifiedAtMs);
    }
    if (directory) {
      writer.uint(nextSequence);
      writer.uint(childVersion);
      writer.uint(childRevision);
    }
    if (owner !== null) this.#text(owner);
    if (ttlMs !== null) writer.uint(ttlMs);
    if (acl) this.#acl(acl);
    if (aclVersion > 0) writer.uint(aclVersion);
    this.#rows++;
  }

  /** Returns a copy of all rows since the last call. */
  take(): Uint8Array {
    this.#texts.clear();
    this.#rows = 0;
    return this.#writer.take();
  }

  #acl(acl: readonly AclRow[]): void {
    this.#writer.uint(acl.length);
    for (const [permissions, scheme, id] of acl) {
      this.#writer.uint(permissions);
      this.#text(scheme);
      this.#text(id);
    }
  }

  /** Dictionary-encodes a string: writes its number if it is known, otherwise the next number and the string itself. */
  #text(text: string): void {
    const known = this.#texts.get(text);
    this.#writer.uint(known ?? this.#texts.size);
    if (known !== undefined) return;
    this.#texts.set(text, this.#texts.size);
    this.#writer.text(text);
  }
}

/** Decodes a frame's rows and calls `onRow` for each. Throws if the data is invalid. @returns the number of rows */
export function readNodeRows(bytes: Uint8Array, onRow: (row: NodeRow) => void): number {
  const reader = new BytesReader(bytes);
  const texts: string[] = [];
  const text = (): string => {
    const number = reader.uint();
    if (number === texts.length) texts.push(reader.text());
    const found = texts[number];
    if (found === undefined) throw new Error(`text ${number} of ${texts.length}`);
    return found;
  };
  const aclRow = (): AclRow => [reader.uint(), text(), text()];
  let rows = 0;
  for (; !reader.atEnd; rows++) {
    const flags = reader.byte();
    const path = reader.text();
    const value = reader.packed();
    const createRevision = reader.uint();
    const createdAtMs = reader.uint();
    const creator = text();
    const changed = (flags & CHANGED) !== 0;
    const version = changed ? reader.uint() : 0;
    const modifyRevision = changed ? reader.uint() : createRevision;
    const modifiedAtMs = changed ? reader.uint() : createdAtMs;
    const directory = (flags & DIRECTORY) !== 0;
    const nextSequence = directory ? reader.uint() : 0;
    const childVersion = directory ? reader.uint() : 0;
    const childRevision = directory ? reader.uint() : createRevision;
    const owner = flags & OWNED ? text() : null;
    const ttlMs = flags & TTL ? reader.uint() : null;
    const acl = flags & ACL ? Array.from({ length: reader.count() }, aclRow) : null;
    const aclVersion = flags & ACL_CHANGED ? reader.uint() : 0;
    onRow([
      path,
      flags & NO_VALUE ? null : value,
      version,
      createRevision,
      modifyRevision,
      createdAtMs,
      modifiedAtMs,
      creator,
      owner,
      nextSequence,
      childVersion,
      childRevision,
      (flags & CONTAINER) !== 0,
      ttlMs,
      aclVersion,
      acl,
    ]);
  }
  return rows;
}
