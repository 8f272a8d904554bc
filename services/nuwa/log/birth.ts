import { join } from 'node:path';
import { crc32c } from '@node-rs/crc32';
import { newId } from '../../base/ids.ts';
import type { ServerId } from '../core/raft/types.ts';
import { LogDamage } from './damage.ts';
import type { FileSystem } from './file-system.ts';
import { BIRTH_FILE, type Listing, writeAll, writeAtomically } from './files.ts';
import { LastSegmentMarker } from './reached.ts';

/**
 * Contents of the file `birth`. A birth is one incarnation of a Nuwa server's files, with a random id. A server that lost its files has a new birth,
 * so its peers can keep it from voting twice under its old name (core/founding.ts).
 */
export interface BirthRecord {
  readonly id: string;
  /** Never changes back to false. */
  readonly mayVote: boolean;
  /** The births of the other initial members, by name. */
  readonly births: Readonly<Record<ServerId, string>>;
}

/** The birth of this server. Its getters return only what is already on disk. */
export class Birth {
  #record: BirthRecord;
  readonly #save: (record: BirthRecord) => Promise<void>;

  constructor(record: BirthRecord, save: (record: BirthRecord) => Promise<void>) {
    this.#record = record;
    this.#save = save;
  }

  get id(): string {
    return this.#record.id;
  }

  get mayVote(): boolean {
    return this.#record.mayVote;
  }

  get births(): ReadonlyMap<ServerId, string> {
    return new Map(Object.entries(this.#record.births));
  }

  /** Records that this server may vote. `births`: those of the other initial members. Resolves when it is on disk. */
  async becomeVoter(births: ReadonlyMap<ServerId, string> = new Map()): Promise<void> {
    if (this.#record.mayVote) return;
    const record = { ...this.#record, mayVote: true, births: Object.fromEntries(births) };
    await this.#save(record);
    this.#record = record;
  }
}

/**
 * Reads or creates the birth. `reached` is the number in the marker file `reached-<highest log segment>`, or 0 without that file. The birth is
 * created before the first snapshot and log, and marked as a voter after them and the marker. So a voter without a log has lost it, and one without a
 * marker may have lost the log's end. Older versions wrote neither birth nor marker; then both are created, the marker first.
 */
export async function openBirth(
  { dir, segments, snapshots, reached }: { dir: string } & Pick<Listing, 'segments' | 'snapshots' | 'reached'>,
  files: FileSystem,
): Promise<BirthRecord> {
  const path = join(dir, BIRTH_FILE);
  const holds = segments.length + snapshots.length > 0;
  if ((await files.list(dir)).includes(BIRTH_FILE)) {
    const record = decodeBirth(await files.readFile(path));
    if (!record) throw new LogDamage(path, 'it is damaged');
    const lost = missingFiles(record, { holds, reached });
    if (lost !== undefined) throw new LogDamage(path, lost);
    return record;
  }
  const lost = missingWithoutBirth({ segments, snapshots, reached });
  if (lost !== undefined) throw new LogDamage(path, lost);
  if (segments.length > 0) await new LastSegmentMarker(dir, reached, files).note(segments.at(-1)!);
  const record = { id: newId('birth'), mayVote: holds, births: {} };
  await saveBirth(dir, record, files);
  return record;
}

/** Describes the files that must exist with this birth but are missing, if any. `holds`: whether a snapshot or a log segment exists. */
export function missingFiles({ mayVote }: BirthRecord, { holds, reached }: { holds: boolean; reached: number }): string | undefined {
  if (!mayVote) return undefined;
  if (!holds) return 'its snapshot and log are missing';
  return reached > 0 ? undefined : 'its file reached-… is missing, so the end of the log may be lost';
}

/** Like `missingFiles`, for when the birth file itself is missing. Servers of older versions have neither birth nor marker, but always a log. */
export function missingWithoutBirth({
  segments,
  snapshots,
  reached,
}: Pick<Listing, 'segments' | 'snapshots' | 'reached'>): string | undefined {
  if (reached > 0) return 'it is missing, although its log exists';
  if (segments.length > 0 || snapshots.length === 0) return undefined;
  return 'it is missing, and so are the log and the file reached-… that belong to the snapshot';
}

export function saveBirth(dir: string, record: BirthRecord, files: FileSystem): Promise<void> {
  return writeAtomically(dir, BIRTH_FILE, (file) => writeAll(file, encodeBirth(record), 0), files);
}

/** A line of JSON, followed by its checksum. */
function encodeBirth(record: BirthRecord): Uint8Array {
  const line = JSON.stringify(record);
  return Buffer.from(`${line}\n${crc32c(line).toString(16)}\n`);
}

export function decodeBirth(bytes: Uint8Array): BirthRecord | undefined {
  const [line = '', sum] = Buffer.from(bytes).toString('utf8').split('\n');
  return sum === crc32c(line).toString(16) ? (JSON.parse(line) as BirthRecord) : undefined;
}
