/**
 * Replaces the parts below a prefix. S3 has no transactions, and not every service has conditional writes, so three things take their place:
 *
 * - Each object has the *stamp* of its publication in its metadata. An object without one is foreign, and is never changed.
 * - An export first writes a *claim*, an empty object that is named for its stamp. Before each change, it looks for a newer claim, and gives way.
 * - `_SUCCESS` is removed first and written last. A request of an older export can still arrive late, so each export settles the marker at its end.
 */

import { isDeepStrictEqual } from 'node:util';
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
const SETTLE_ROUNDS_MAX = 5;

interface Metadata {
  stamp: string;
  /** The number of parts, in the marker, and in a claim once all are written. */
  parts?: string | undefined;
}

/** The parts and the marker, by name. */
type Found = Map<string, Metadata>;

class Superseded extends Error {}

const isWhole = (found: Found, { stamp, parts }: Metadata): boolean =>
  found.size - Number(found.has(MARKER)) === Number(parts) && [...found].every(([name, each]) => name === MARKER || each.stamp === stamp);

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
      notes.push(`the export to ${this.#directory || '/'} was skipped, because that of a newer publication has replaced its rows`);
    }
    await this.#settleMarker();
    return { notes };
  }

  async #replace(files: AsyncIterable<string>): Promise<void> {
    await this.#giveWay();
    const before = await this.inspect();
    const claim = await this.#newestClaim();
    if (claim?.stamp === this.#stamp && isWhole(before, claim)) return;
    const headers = { [STAMP_HEADER]: this.#stamp };
    await this.#put(CLAIM + this.#stamp, { stamp: this.#stamp });
    const beforeCommit = (): Promise<void> => this.#giveWay();
    const written = new Set<string>();
    for await (const path of files) {
      // The old set stays complete if not even the first file can be made.
      if (written.size === 0) await this.#deleteIfNewest(MARKER);
      const name = `part-${String(written.size).padStart(5, '0')}${this.#ending}`;
      await uploadFile(this.#bucket, path, { key: this.#directory + name, headers, beforeCommit });
      written.add(name);
    }
    const found = await this.inspect();
    if (found.delete(MARKER)) await this.#deleteIfNewest(MARKER);
    const stale = [...found.keys(), ...(await this.#names(CLAIM))].filter((name) => !written.has(name) && name !== CLAIM + this.#stamp);
    await inParallelUntilFailure(stale, REQUESTS_AT_ONCE, (name) => this.#deleteIfNewest(name));
    await this.#put(CLAIM + this.#stamp, { stamp: this.#stamp, parts: `${written.size}` });
    await this.#giveWay();
  }

  async #giveWay(): Promise<void> {
    if ((await this.#names(CLAIM)).some((name) => name > CLAIM + this.#stamp)) throw new Superseded();
  }

  /** Makes the marker agree with the newest claim and the parts. It looks again after each change, because that too may have come late. */
  async #settleMarker(): Promise<void> {
    for (let round = 0; round < SETTLE_ROUNDS_MAX; round++) {
      const [claim, found] = [await this.#newestClaim(), await this.inspect()];
      if (!claim || !isDeepStrictEqual(claim, await this.#newestClaim())) continue;
      const marker = found.get(MARKER);
      if (isWhole(found, claim)) {
        if (isDeepStrictEqual(marker, claim)) return;
        await this.#put(MARKER, claim);
      } else if (marker && !isWhole(found, marker)) await this.#delete(MARKER);
      // The newer export may have failed, and then the prefix has the rows of neither.
      else if (claim.parts === undefined)
        throw new ConnectionError(
          'Unavailable',
          `a newer export to ${this.#directory || '/'} has begun but not finished; if it has failed, retry that job`,
        );
      else if (claim.stamp === this.#stamp) break;
      else
        throw new ConnectionError(
          'Refused',
          `the parts of a newer export in ${this.#directory || '/'} were changed; run the latest job again`,
        );
    }
    throw new ConnectionError('Unavailable', `another writer has changed the parts in ${this.#directory || '/'} during the export`);
  }

  async #newestClaim(): Promise<Metadata | undefined> {
    const name = (await this.#names(CLAIM)).sort().at(-1);
    return name === undefined ? undefined : this.#head(name);
  }

  /** Finds the parts and the marker, and refuses foreign ones. */
  async inspect(): Promise<Found> {
    const found: Found = new Map();
    const parts = (await this.#names('part-')).filter((name) => /^part-\d{5}[^/]*$/.test(name));
    await inParallelUntilFailure([...parts, MARKER], REQUESTS_AT_ONCE, async (name) => {
      const object = await this.#head(name);
      if (object) found.set(name, object);
    });
    return found;
  }

  async #head(name: string): Promise<Metadata | undefined> {
    // A key that may list only a prefix gets 403 for a missing object.
    if (name === MARKER && !(await this.#names(MARKER)).includes(MARKER)) return undefined;
    const key = this.#directory + name;
    const { status, headers } = await this.#bucket.send({ method: 'HEAD', key, expected: [404] });
    if (status === 404) return undefined;
    if (!headers[STAMP_HEADER])
      throw new ConnectionError('Refused', `the bucket has the object ${key}, which no export has written; choose another path`);
    return { stamp: `${headers[STAMP_HEADER]}`, parts: headers[PARTS_HEADER]?.toString() };
  }

  async #names(start: string): Promise<string[]> {
    return (await listKeys(this.#bucket, this.#directory + start)).map((key) => key.slice(this.#directory.length));
  }

  async #put(name: string, { stamp, parts }: Metadata): Promise<void> {
    const headers = { [STAMP_HEADER]: stamp, ...(parts && { [PARTS_HEADER]: parts }) };
    await this.#bucket.send({ method: 'PUT', key: this.#directory + name, headers, body: Buffer.alloc(0) });
  }

  async #deleteIfNewest(name: string): Promise<void> {
    await this.#giveWay();
    await this.#delete(name);
  }

  async #delete(name: string): Promise<void> {
    await this.#bucket.send({ method: 'DELETE', key: this.#directory + name, expected: [404] });
  }
}
