import { messageOf } from '../../base/errors.ts';
import { inParallel } from '../../base/in-parallel.ts';
import { asWarnings, joinNotes } from '../../base/notes.ts';
import { DatasetError, type TableColumn, type TableOptions, type TableReading } from '../contract.ts';
import { ROW_BYTES_MAX } from '../core/csv-rows.ts';
import { jsonColumns } from '../core/json-reading.ts';
import { JsonShape, parseKeepingDigits } from '../core/json-shape.ts';
import { JsonValues } from '../core/json-values.ts';
import { isPathIn, keysOfPath } from '../core/key-paths.ts';
import { haveUnrelatedColumns, partialColumnNotes } from '../core/partial-columns.ts';
import { renamedNotes } from '../core/unique-names.ts';
import { type Sample, samplesOf, type TableFile } from './samples.ts';

const FILES_AT_ONCE = 8;
/** Less than for CSV, because parsing JSON takes three times as long. */
const SAMPLED_BYTES = 24 << 20;

/** Infers from samples how to read JSON files as one table. Files without one object per line can't be split, and are listed in `uncut`. */
export async function inferJson(files: readonly TableFile[], options: TableOptions, sampledBytes = SAMPLED_BYTES): Promise<TableReading> {
  const samples = samplesOf(files, sampledBytes);
  const shapes: JsonShape[] = [];
  const uncut: number[] = [];
  await inParallel(files.entries(), FILES_AT_ONCE, async ([i, file]) => {
    const shape = new JsonShape();
    if (!(await inspectJson(file, samples[i]!, shape, options))) uncut.push(i);
    shapes[i] = shape;
  });
  const keysByFile = shapes
    .map(({ fields }, i) => ({ path: files[i]!.path, names: [...fields.keys()] }))
    .filter(({ names }) => names.length > 0);
  const partial = partialColumnNotes(keysByFile);
  const all = new JsonShape();
  for (const shape of shapes) all.merge(shape);
  const sampledColumns = jsonColumns(all);
  const nestedTypes = Object.entries(options.types ?? {}).filter(([path]) => isPathIn(path, sampledColumns));
  for (const [path, type] of nestedTypes) all.declare(keysOfPath(path), type.toUpperCase());
  const columns = nestedTypes.length > 0 ? jsonColumns(all) : sampledColumns;
  const isWhole = samples.every((sample) => sample.isWhole);
  const notes = joinNotes(
    asWarnings(
      renamedNotes(
        columns.map(({ name, key }) => key || name),
        columns.map(({ name }) => name),
      ),
    ),
    // Optional keys are usual in JSON.
    haveUnrelatedColumns(keysByFile) ? asWarnings(partial) : partial,
  );
  return {
    columns: isWhole ? columns : columns.map(asSampled),
    ...(columns.length === 0 && isWhole && !shapes.some((shape) => shape.hasValues) && { isEmpty: true }),
    ...(uncut.length > 0 ? { uncut: uncut.sort((a, b) => a - b) } : {}),
    ...(isWhole ? {} : { sampled: true }),
    ...notes,
  };
}

const asSampled = (column: TableColumn): TableColumn => (column.type.includes('STRUCT(') ? { ...column, mayLackKeys: true } : column);

/** Adds a file's sampled objects to `shape`. @returns whether each object is on its own line, so that the file can be split */
async function inspectJson(file: TableFile, sample: Sample, shape: JsonShape, { encoding }: TableOptions): Promise<boolean> {
  let count = 0;
  const values = new JsonValues((text) => {
    count++;
    try {
      shape.add(parseKeepingDigits(text));
    } catch (error) {
      throw new DatasetError('InputCorrupt', `${file.path}, object ${count}: ${messageOf(error)}`, { cause: error });
    }
  });
  let bytes = 0;
  for await (const part of file.read(0, sample.bytes, encoding)) {
    if (!values.push(part, ROW_BYTES_MAX))
      throw new DatasetError('InputCorrupt', `${file.path}, object ${count + 1} is longer than 64 MiB, or never ends`);
    bytes += part.length;
    if (bytes >= sample.bytes) break;
  }
  if (values.isOpen && bytes < sample.bytes) throw new DatasetError('InputCorrupt', `${file.path}, object ${count + 1}: it has no end`);
  if (count === 0 && !values.isBlank && !values.isList)
    throw new DatasetError('InputCorrupt', `${file.path} has no objects, such as {"id": 1}, which would be rows`);
  // Sampling the middle of a file relies on each object starting a line.
  if (values.areLines) for (const position of sample.parts) await samplePart(file, position, sample.partBytes, encoding, shape);
  return values.areLines;
}

async function samplePart(
  file: TableFile,
  position: number,
  length: number,
  encoding: string | undefined,
  shape: JsonShape,
): Promise<void> {
  const parts: Uint8Array[] = [];
  for await (const part of file.read(position, length, encoding)) parts.push(part);
  const lines = Buffer.concat(parts).toString().split('\n').slice(1, -1);
  for (const line of lines) if (line.trim() !== '') shape.add(parseKeepingDigits(line));
}
