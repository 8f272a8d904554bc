import type { TableInput } from '../../fuxi/sql-contract.ts';
import { isPackedName } from '../core/compression.ts';
import { type TableFile, UnopenedArchive } from '../schema/samples.ts';
import type { FileInput } from './input-files.ts';
import { memberText } from './text-pieces.ts';

/** Adapts a task's input files to `TableFile`, through which schema inference reads samples. `onFile` is called at each read. */
export function asTableFiles(
  input: FileInput,
  { files, versions, sizes }: Omit<TableInput, 'format'>,
  onFile: () => void = () => {},
): TableFile[] {
  return files.map((path, i) => {
    const size = sizes[i]!;
    async function* read(start: number, length: number, encoding?: string): AsyncGenerator<Uint8Array> {
      onFile();
      const oneFile = { files: [path], sizes: [size], ...(versions ? { versions: [versions[i]!] } : {}), encoding };
      const range: [number, number, number] = [0, start, Math.min(length, size - start)];
      for await (const { block, start: from, end } of input.pieces({ ...oneFile, instances: [[range]] }, 0, { onArchive: refuseArchive }))
        yield block.subarray(from, end);
    }
    const open: TableFile['open'] = async (choice) => {
      const found = await input.members({ path, version: versions?.[i], size }, choice, onFile);
      const files = found?.members.map(({ packedBytes, read: _, ...member }, i) => ({
        ...member,
        size: packedBytes,
        isCompressed: true,
        async *read(_start: number, _length: number, encoding?: string): AsyncGenerator<Uint8Array> {
          for await (const { block, start, end } of memberText(found.members[i]!, encoding)) yield block.subarray(start, end);
        },
      }));
      return files && { files, findings: found!.findings };
    };
    return { path, size, isCompressed: isPackedName(path), read, open };
  });
}

function refuseArchive(): never {
  throw new UnopenedArchive();
}
