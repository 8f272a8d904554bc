import type { Storage } from '../datasets/client.ts';

interface Readable {
  read(position: number, length: number): Promise<Buffer>;
}

/** Wraps the clients for Pangu and OSS so that `onRead` gets the byte count of each file read, for a metric. */
export function countReads({ pangu, objects }: Storage, onRead: (bytes: number) => void): Storage {
  const counted = <File extends Readable>(file: File): File =>
    withOverrides(file, {
      async read(position: number, length: number) {
        const bytes = await file.read(position, length);
        onRead(bytes.length);
        return bytes;
      },
    });
  return {
    pangu: withOverrides(pangu, { open: async (...options: Parameters<typeof pangu.open>) => counted(await pangu.open(...options)) }),
    async objects() {
      const files = await objects();
      return withOverrides(files, { open: (...options: Parameters<typeof files.open>) => counted(files.open(...options)) });
    },
  };
}

/** Overrides methods with a proxy, because an object with private fields can't be copied. */
const withOverrides = <T extends object>(target: T, overrides: object): T =>
  new Proxy(target, {
    get(from, name) {
      if (name in overrides) return Reflect.get(overrides, name);
      const value = Reflect.get(from, name);
      return typeof value === 'function' ? value.bind(from) : value;
    },
  });
