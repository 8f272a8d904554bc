/** An OCI whiteout: a file name in an image layer that deletes one entry, or a directory's whole contents, from the lower layers. */
export type Whiteout = { kind: 'all' } | { kind: 'one'; name: string };

const [WHITEOUT, OPAQUE] = ['.wh.', '.wh..wh..opq'];

export function whiteoutOf(name: string): Whiteout | undefined {
  if (name === OPAQUE) return { kind: 'all' };
  return name.startsWith(WHITEOUT) ? { kind: 'one', name: name.slice(WHITEOUT.length) } : undefined;
}

/** Copies the owner's read and execute bits to group and others, because programs never run as the owner of the image's files. */
export function modeInImage(mode: number): number {
  const readable = mode & 0o500;
  return (mode & 0o755) | (readable >> 3) | (readable >> 6);
}
