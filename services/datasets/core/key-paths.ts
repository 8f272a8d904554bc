/**
 * A key inside the objects of a JSON column is named by its path, such as `/user/refund`. The path passes through lists, and has `*` for the keys of a
 * map. As in a JSON pointer, a key's `~` and `/` are written `~0` and `~1`.
 */
import type { TableColumn } from '../contract.ts';

export const pathSegment = (key: string): string => `/${key.replaceAll('~', '~0').replaceAll('/', '~1')}`;

export const pathOfColumn = ({ name, key = name }: TableColumn): string => pathSegment(key);

export const keysOfPath = (path: string): string[] =>
  path
    .split('/')
    .slice(1)
    .map((segment) => segment.replaceAll('~1', '/').replaceAll('~0', '~'));

export const isPathIn = (path: string, columns: readonly TableColumn[]): boolean =>
  columns.some((column) => path.startsWith(`${pathOfColumn(column)}/`));
