import type { Storage } from '../datasets/client.ts';

interface Readable {
  read(position: number, length: number): Promise<Buffer>;
}

/** Wraps the storage so that `onRead` gets the byte count of each file read. */
export function countReads({ pangu, objects }: Storage, told: (bytes: number) => void): Storage {
  const counted = <File extends Readable>(file: File): File =>
    withOwn(file, {
      async read(position: number, length: number) {
        const bytes = await file.read(position, length);
        told(bytes.length);
        return bytes;
      },
    });
  return {
    pangu: withOwn(pangu, { open: async (...options: Parameters<typeof pangu.open>) => counted(await pangu.open(...options)) }),
    async objects() {
      const files = await objects();
      return withOwn(files, { open: (...options: Parameters<typeof files.open>) => counted(files.open(...options)) });
    },
  };
}

/** Overrides methods with a proxy, because an object with private fields can't be copied. */
const withOwn = <T extends object>(target: T, own: object): T =>
  new Proxy(target, {
    get(from, name) {
      if (name in own) return Reflect.get(own, name);
      const value = Reflect.get(from, name);
      return typeof value === 'function' ? value.bind(from) : value;
    },
  });
