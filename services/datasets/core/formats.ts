import type { InputFormat } from '../contract.ts';

/**
 * How files of each format are read. `text` is decompressed, and has no byte-order mark. `cut` says where a file can be cut: of a CSV file that is unknown,
 * because a value in quotes can have line ends.
 */
const FORMATS: Record<InputFormat['kind'], { text: boolean; cut: 'lines' | 'records' | 'never' }> = {
  lines: { text: true, cut: 'lines' },
  fixed: { text: false, cut: 'records' },
  csv: { text: true, cut: 'never' },
  json: { text: true, cut: 'lines' },
  parquet: { text: false, cut: 'never' },
  file: { text: false, cut: 'never' },
};

export const formatFacts = ({ kind }: InputFormat) => FORMATS[kind];
