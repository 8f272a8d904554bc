import { textStart } from '../core/text-start.ts';

/** Converts UTF-16, as Excel and PowerShell write it, to UTF-8. Other text passes unchanged. Throws TypeError for invalid UTF-16. */
export async function* fromUtf16(blocks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let decoder: InstanceType<typeof TextDecoder> | undefined;
  let isFirst = true;
  for await (const block of blocks) {
    if (block.length === 0) continue;
    if (isFirst && textStart(block).kind === 'utf-16')
      decoder = new TextDecoder(block[0] === 0xfe || block[0] === 0 ? 'utf-16be' : 'utf-16le', { fatal: true });
    isFirst = false;
    yield decoder ? Buffer.from(decoder.decode(block, { stream: true })) : block;
  }
  decoder?.decode(); // fails if the last character is not complete
}
