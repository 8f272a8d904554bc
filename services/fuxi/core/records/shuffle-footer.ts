/**
 * The footer of all shuffle files, in which attempts store output for the next task. It locates the file's index and names its format.
 *
 *     footer = offset of the index: u64, number of its entries: u32, version: u32, magic: 8 bytes       all numbers little-endian
 */

import { viewOf } from '../../../datasets/core/bytes.ts';
import { FuxiError } from '../../contract.ts';

const MAGIC = Uint8Array.from('FTSHUFFL', (letter) => letter.charCodeAt(0));
export const FOOTER_BYTES = 24;

export interface Footer {
  indexOffset: number;
  entries: number;
}

export function writeFooter(view: DataView, at: number, { indexOffset, entries }: Footer, version: number): void {
  writeU64(view, at, indexOffset);
  view.setUint32(at + 8, entries, true);
  view.setUint32(at + 12, version, true);
  new Uint8Array(view.buffer, view.byteOffset).set(MAGIC, at + 16);
}

export function readFooter(tail: Uint8Array, version: number): Footer {
  const at = tail.length - FOOTER_BYTES;
  if (at < 0) throw corruptShuffleFile('it is too short');
  if (MAGIC.some((byte, i) => tail[at + 16 + i] !== byte)) throw corruptShuffleFile('it does not end with the footer of a shuffle file');
  const view = viewOf(tail);
  const found = view.getUint32(at + 12, true);
  if (found !== version) throw corruptShuffleFile(`its version is ${found}, not ${version}`);
  return { indexOffset: readU64(view, at), entries: view.getUint32(at + 8, true) };
}

export function corruptShuffleFile(why: string): FuxiError {
  return new FuxiError('InputCorrupt', `this is not a complete shuffle file: ${why}`);
}

export function writeU64(view: DataView, at: number, value: number): void {
  view.setUint32(at, value % 2 ** 32, true);
  view.setUint32(at + 4, Math.floor(value / 2 ** 32), true);
}

export function readU64(view: DataView, at: number): number {
  return view.getUint32(at, true) + view.getUint32(at + 4, true) * 2 ** 32;
}
