import type { InputFormat } from '../contract.ts';

/**
 * How each input format is read. `text`: the file is decompressed and its byte-order mark removed. `cut`: where a file can be split between
 * instances. A quoted value of CSV may contain line breaks, so it is split only where the planner has found a row (csv-row-start.ts).
 */
const FORMATS: Record<InputFormat['kind'], { text: boolean; cut: 'lines' | 'records' | 'never' }> = {
  lines: { text: true, cut: 'lines' },
  fixed: { text: false, cut: 'records' },
  csv: { text: true, cut: 'never' },
  json: { text: true, cut: 'lines' },
  parquet: { text: false, cut: 'never' },
  file: { text: false, cut: 'never' },
};

export const formatTraits = ({ kind }: InputFormat) => FORMATS[kind];
