import { Header } from 'tar';

type Fields = ConstructorParameters<typeof Header>[0] & object;

/** A tar with exactly these entries, for building malformed or malicious archives. */
export function archiveOf(...entries: (Exclude<Fields, Buffer> & { content?: string | Buffer })[]): Buffer {
  const blocks = entries.map(({ content: given = '', ...fields }) => {
    const content = Buffer.from(given as string);
    const header = new Header({ mode: 0o644, size: content.length, type: 'File', ...fields });
    header.encode();
    const padding = Buffer.alloc((512 - (content.length % 512)) % 512);
    return Buffer.concat([header.block!, content, padding]);
  });
  return Buffer.concat([...blocks, Buffer.alloc(1024)]);
}
