/** Formats Pangu files for `feitian fs stat`, `cat --json` and `attr`: metadata, chunk locations and extended attributes. */
import type { FileStat, PanguClient } from '../../../services/pangu/contract.ts';
import { sanitizeLine } from '../../terminal/sanitize.ts';
import { renderTable, right } from '../../terminal/table.ts';
import { formatBytes, formatCount, formatTime, quantity } from '../../terminal/units.ts';
import { asText } from '../shared/as-text.ts';

/** Binary values are shown as `0s` and base64, as getfattr does. */
export function formatAttribute([name, value]: [string, Uint8Array]): [string, string] {
  const bytes = Buffer.from(value);
  return [name, asText(bytes) ?? `0s${bytes.toString('base64')}`];
}

export async function contentAsJson(
  path: string,
  reading: Promise<Buffer>,
): Promise<{ path: string; encoding: 'utf8' | 'base64'; content: string }> {
  const bytes = await reading;
  const text = asText(bytes);
  return { path, encoding: text === undefined ? 'base64' : 'utf8', content: text ?? bytes.toString('base64') };
}

type FileDetails = FileStat & { attributes: Record<string, string>; chunks: Awaited<ReturnType<PanguClient['locate']>> };

export function describeFile(file: FileDetails): string {
  const kind = file.type === 'file' && file.kind !== 'append' ? ` of kind ${file.kind}` : '';
  const lines = [
    `path      ${sanitizeLine(file.path)}`,
    `type      ${file.type}${kind}${file.state === 'open' ? ', open for writing' : ''}`,
  ];
  if (file.owner !== '') lines.push(`owner     ${sanitizeLine(file.owner)}`);
  if (file.type === 'file') {
    lines.push(`size      ${formatBytes(file.size)} (${formatCount(file.size)} bytes)`);
    lines.push(`chunks    ${file.chunks.length} of up to ${formatBytes(file.chunkBytes)}, ${quantity(file.replicas, 'replica')} each`);
  }
  lines.push(`created   ${formatTime(file.createdAtMs)}`, `modified  ${formatTime(file.modifiedAtMs)}`);
  for (const [name, value] of Object.entries(file.attributes)) lines.push(`attribute ${sanitizeLine(name)} = ${sanitizeLine(value)}`);
  if (file.chunks.length > 0) {
    lines.push('', describeChunks(file.chunks));
  }
  return lines.join('\n');
}

export function describeChunks(chunks: readonly { offset: number; length: number; chunk: string; nodes: readonly string[] }[]): string {
  const columns = [right('offset'), right('length'), 'chunk', 'nodes'] as const;
  const rows = chunks.map(({ offset, length, chunk, nodes }) => [formatCount(offset), formatCount(length), chunk, nodes.join(', ')]);
  return renderTable(columns, rows);
}
