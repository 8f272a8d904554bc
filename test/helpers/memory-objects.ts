import { BackupError } from '../../services/backup/client.ts';
import type { ObjectStore } from '../../services/pangu/client.ts';

/** A backup's store in memory. */
export class MemoryObjects implements ObjectStore {
  readonly objects = new Map<string, Buffer>();
  /** Names in the order in which their objects were begun. */
  readonly begun: string[] = [];
  /** Called with each piece before it is stored. */
  onPiece = async (_name: string): Promise<void> => {};

  async put(name: string, content: AsyncIterable<Uint8Array>): Promise<void> {
    this.begun.push(name);
    const pieces: Uint8Array[] = [];
    for await (const piece of content) {
      await this.onPiece(name);
      pieces.push(Uint8Array.from(piece));
    }
    this.objects.set(name, Buffer.concat(pieces));
  }

  async *get(name: string, start = 0): AsyncIterable<Uint8Array> {
    const object = this.objects.get(name);
    if (!object) throw new BackupError('NotStored', name);
    // Piece boundaries fall at arbitrary offsets.
    for (let at = start; at < object.length; at += 100_000) yield object.subarray(at, at + 100_000);
  }
}
