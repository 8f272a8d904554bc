import { LongWorkState } from '../../base/long-state.ts';
import { quantity } from '../../base/units.ts';
import type { BackupPart, BackupPhase, BackupProgress, ChunksStep, SavedPart } from '../contract.ts';

/** Progress of a running backup, kept by its workflow. `set` is the backup's id; its parts are Temporal, Postgres, Nuwa, configuration, files. */
export class BackupState extends LongWorkState<BackupPhase> {
  readonly set: string;
  #parts: Partial<Record<BackupPart, SavedPart>> = {};
  #chunks = { chunks: 0, bytes: 0, missing: 0, left: 0 };
  #reason = '';

  constructor(set: string, bytesPerSecond: number | undefined, nowMs: number) {
    super('saving', nowMs);
    this.set = set;
    this.rate = bytesPerSecond;
  }

  recordPart(part: BackupPart, saved: SavedPart): void {
    this.#parts = { ...this.#parts, [part]: saved };
  }

  recordStep({ chunks, bytes, missing, reason, chunksLeft }: ChunksStep): void {
    const sum = this.#chunks;
    this.#reason ||= reason ?? '';
    this.#chunks = { chunks: sum.chunks + chunks, bytes: sum.bytes + bytes, missing: sum.missing + missing, left: chunksLeft };
    const unreadable = this.#chunks.missing > 0 ? `, ${this.#chunks.missing} cannot be read` : '';
    this.recordPart('files', { bytes: this.#chunks.bytes, summary: `${quantity(this.#chunks.chunks, 'chunk')}${unreadable}` });
  }

  /** Shows why the last step failed and will be retried. An empty `reason` clears the message. */
  setRetryReason(reason: string): void {
    this.message = reason === '' ? '' : `waiting, then trying again: ${reason}`;
  }

  /** Bytes that this backup has added to the store. */
  get bytes(): number {
    return Object.values(this.#parts).reduce((sum, { bytes }) => sum + bytes, 0);
  }

  get missingChunks(): number {
    return this.#chunks.missing;
  }

  /** Why chunks are missing; empty if none are. */
  get missingReason(): string {
    return this.missingChunks === 0 ? '' : `${quantity(this.missingChunks, 'chunk')} cannot be read, such as: ${this.#reason}`;
  }

  progress(): BackupProgress {
    return {
      phase: this.phase,
      set: this.set,
      parts: this.#parts,
      chunksLeft: this.#chunks.left,
      ...(this.rate === undefined ? {} : { bytesPerSecond: this.rate }),
      message: this.message,
      ...this.times,
    };
  }
}
