import { Packr } from 'msgpackr';

/**
 * Encodes parts of Nuwa's snapshots as plain MessagePack: no record extension, and `undefined` fields are left out. Binary values are copied when
 * decoded, because otherwise a small value would keep the whole file in memory.
 */
const packr = new Packr({
  useRecords: false,
  copyBuffers: true,
  int64AsType: 'number',
  // biome-ignore lint/suspicious/noExplicitAny: the option is there, its type is not
  ...({ skipValues: [undefined] } as any),
});

export function encode(value: unknown): Buffer {
  return packr.pack(value);
}

export function decode(bytes: Uint8Array): unknown {
  return packr.unpack(bytes);
}
