import { jsonHash } from '../../services/base/json-hash.ts';
import type { TableColumn } from '../../services/datasets/contract.ts';

/** In base64 characters: 96 bits make a collision negligible and keep the plan small. */
const HASH_LENGTH = 16;

/** A short hash of a value's JSON. */
export const hashOf = (value: unknown): string => jsonHash(value).slice(0, HASH_LENGTH);

export const columnsHashOf = ({ columns }: { columns: readonly TableColumn[] }): string =>
  hashOf(columns.map(({ name, type }) => [name, type]));
