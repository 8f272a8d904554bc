/**
 * Replaces the parts below a prefix. S3 has no transactions, and not every service has conditional writes, so three things take their place:
 *
 * - Each object has the *stamp* of its publication in its metadata. An object without one is foreign, and is never changed.
 * - An export first writes a *claim*, an empty object that is named for its stamp. Before each change, it looks for a newer claim, and gives way.
 * - `_SUCCESS` is removed first and written last. A request of an older export can still arrive late, so each export checks the marker at its end.
 */
import { inParallelUntilFailure } from '../../base/in-parallel.ts';
import { ConnectionError } from '../contract.ts';
import type { Bucket } from './bucket.ts';
import { listKeys } from './list-objects.ts';
import { asDirectory } from './parse-url.ts';
import { uploadFile } from './upload-file.ts';

export interface ObjectDestination {
  prefix: string;
  /** Such as `.parquet`. */
  ending: string;
  publication: { runId: string; atMs: number };
}

const MARKER = '_SUCCESS';
/** Readers of tables ignore names that begin like this. */
const CLAIM = '._feitian-';
const STAMP_HEADER = 'x-amz-meta-feitian-publication';
const PARTS_HEADER = 'x-amz-meta-feitian-parts';
const REQUESTS_AT_ONCE = 8;
const EMPTY = Buffer.alloc(0);

/** The stamp and, for the marker, the number of parts, by name. */
type Found = Map<string, { stamp: unknown; parts: number }>;

class Superseded extends Error {}

const hasParts = (found: Found, stamp: unknown, parts: number): boolean =>
  found.size - Number(found.has(MARKER)) === parts && [...found].every(([name, each]) => name === MARKER || each.stamp === stamp);

export class ObjectExport {
  readonly #bucket: Bucket;
  readonly #directory: string;
  readonly #ending: string;
  /** Stamps sort by time. */
  readonly #stamp: string;

  constructor(bucket: Bucket, { prefix, ending, publication: { runId, atMs } }: ObjectDestination) {
    this.#bucket = bucket;
    this.#directory = asDirectory(prefix.replace(/^\//, ''));
    this.#ending = ending;
    this.#stamp = `${String(Math.floor(atMs)).padStart(15, '0')}-${encodeURIComponent(runId)}`;
  }

  async run(files: AsyncIterable<string>): Promise<{ notes: string[] }> {
    const notes: string[] = [];
    try {
      await this.#replace(files);
    } catch (error) {
      if (!(error instanceof Superseded)) throw error;
      notes.push(`the export to ${this.#directory || '/'} was skipped, because that of a newer publication has begun there`);
    }
    await this.#checkMarker();
    return { notes };
  }

  async #replace(files: AsyncIterable<string>): Promise<void> {
    await this.#giveWay();
    const before = await this.#inspect();
    const marker = before.get(MARKER);
    if (marker?.stamp === this.#stamp && hasParts(before, this.#stamp, marker.parts)) return;
    const headers = { [STAMP_HEADER]: this.#stamp };
    await this.#put(CLAIM + this.#stamp, headers);
    const beforeCommit = (): Promise<void> => this.#giveWay();
    const written = new Set<string>();
    for await (const path of files) {
      // The old set stays complete if not even the first file can be made.
      if (written.size === 0) await this.#remove(MARKER);
      const name = `part-${String(written.size).padStart(5, '0')}${this.#ending}`;
      await uploadFile(this.#bucket, path, { key: this.#directory + name, headers, beforeCommit });
      written.add(name);
    }
    const found = await this.#inspect();
    if (found.delete(MARKER)) await this.#remove(MARKER);
    const stale = [...found.keys(), ...(await this.#names(CLAIM))].filter((name) => !written.has(name) && name !== CLAIM + this.#stamp);
    await inParallelUntilFailure(stale, REQUESTS_AT_ONCE, (name) => this.#remove(name));
    await this.#giveWay();
    if ([...written].some((name) => found.get(name)?.stamp !== this.#stamp)) throw this.#mixed('Unavailable');
    await this.#put(MARKER, { ...headers, [PARTS_HEADER]: `${written.size}` });
  }

  async #giveWay(): Promise<void> {
    if ((await this.#names(CLAIM)).some((name) => name > CLAIM + this.#stamp)) throw new Superseded();
  }

  /** Removes a marker that does not describe the parts. */
  async #checkMarker(): Promise<void> {
    const marker = await this.#head(MARKER);
    if (!marker || hasParts(await this.#inspect(), marker.stamp, marker.parts)) return;
    if ((await this.#head(MARKER))?.stamp !== marker.stamp) return; // a newer export is at work
    await this.#bucket.send({ method: 'DELETE', key: this.#directory + MARKER, expected: [404] });
    // A retry can mend only this export's own set.
    throw this.#mixed(marker.stamp === this.#stamp ? 'Unavailable' : 'Refused');
  }

  #mixed(code: ConnectionError['code']): ConnectionError {
    return new ConnectionError(
      code,
      `two writers have mixed the parts in ${this.#directory || '/'}, so it has no ${MARKER}; run the latest job again`,
    );
  }

  /** Finds the parts and the marker, and refuses foreign ones. */
  async #inspect(): Promise<Found> {
    const found: Found = new Map();
    const parts = (await this.#names('part-')).filter((name) => /^part-\d{5}[^/]*$/.test(name));
    await inParallelUntilFailure([...parts, MARKER], REQUESTS_AT_ONCE, async (name) => {
      const object = await this.#head(name);
      if (object) found.set(name, object);
    });
    return found;
  }

  async #head(name: string): Promise<ReturnType<Found['get']>> {
    // A key that may list only a prefix gets 403 for a missing object.
    if (name === MARKER && !(await this.#names(MARKER)).includes(MARKER)) return undefined;
    const key = this.#directory + name;
    const { status, headers } = await this.#bucket.send({ method: 'HEAD', key, expected: [404] });
    if (status === 404) return undefined;
    if (!headers[STAMP_HEADER])
      throw new ConnectionError('Refused', `the bucket has the object ${key}, which no export has written; choose another path`);
    return { stamp: headers[STAMP_HEADER], parts: Number(headers[PARTS_HEADER]) };
  }

  async #names(start: string): Promise<string[]> {
    return (await listKeys(this.#bucket, this.#directory + start)).map((key) => key.slice(this.#directory.length));
  }

  async #put(name: string, headers: Record<string, string>): Promise<void> {
    await this.#bucket.send({ method: 'PUT', key: this.#directory + name, headers, body: EMPTY });
  }

  async #remove(name: string): Promise<void> {
    await this.#giveWay();
    await this.#bucket.send({ method: 'DELETE', key: this.#directory + name, expected: [404] });
  }
}
