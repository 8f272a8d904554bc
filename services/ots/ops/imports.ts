/**
 * The calls that import tables from OSS. They check the source, and create the empty table and a task; a workflow then runs work/import.ts. A call
 * that repeats a `ClientToken` gets the same task. The task records which features of the exported table, such as a stream, the new one lacks.
 */
import { randomUUID } from 'node:crypto';
import { json } from 'node:stream/consumers';
import { z } from 'zod';
import { inTransaction } from '../../base/database.ts';
import { FeitianError } from '../../base/errors.ts';
import { SUMMARY_MANIFEST } from '../core/copies/export.ts';
import { type ExportedTable, exportedTableSchema, featuresOf } from '../core/copies/exported-table.ts';
import { describeImport, EMPTY_TALLY, type ImportState, type SourceFile, summarizeImport } from '../core/copies/import.ts';
import { formatObjectLocation, type ImportSource, parseImportSource } from '../core/copies/requests.ts';
import { coveringKey, exportDirectoryOf, hasItems, matchesPrefix } from '../core/copies/source-files.ts';
import { headerProblem } from '../core/copies/to-item.ts';
import { invalid } from '../core/errors.ts';
import { Fields } from '../core/fields.ts';
import { defineTable } from '../core/requests/define-table.ts';
import { listObjects, type OssClient, ossClientOf, readObject } from '../objects.ts';
import { insertTable } from '../store/catalogue.ts';
import { insertTask, updateTask } from '../store/tasks.ts';
import { type Operation, requireRight } from './call.ts';
import { findCopy, listCopies, requireObjectRight, startOnce, translateStorageError } from './copies.ts';

/** Maximum number of source objects, as in DynamoDB. It limits how long the call takes to list them. */
const OBJECTS_MAX = 50_000;
const MANIFEST_BYTES_MAX = 2 ** 20;

const summarySchema = z.object({ itemCount: z.number(), feitianTable: exportedTableSchema.optional() });

interface Manifest {
  readonly items: number | undefined;
  readonly exported: ExportedTable | undefined;
}

const importTable: Operation = async (call, fields) => {
  const source = parseImportSource(fields);
  const creation = fields.object('TableCreationParameters')!;
  const given = fields.raw('TableCreationParameters');
  const define = (parameters: Fields) => defineTable(parameters, { uuid: randomUUID(), nowMs: call.nowMs() });
  // With `LikeExport`, a Feitian extension, the keys and indexes come from the export's manifest instead of the request's `own` definition.
  const own = creation.boolean('LikeExport') ? undefined : define(creation);
  const name = own?.name ?? creation.require('TableName').name('TableName')!;
  creation.throwIfInvalid();
  const problem = own && source.header && headerProblem(own.definition, source.header);
  if (problem) throw invalid(`In HeaderList, ${problem}`);
  requireRight(call, ['admin'], name);
  requireObjectRight(call, 'read', source.bucket, coveringKey(source));
  const task = await startOnce<ImportState>(
    call,
    'import',
    { fields, request: { source, parameters: given } },
    async (id, initialState) => {
      const { exported, ...found } = await inspectSource(ossClientOf(call), source).catch(translateStorageError(source.bucket));
      if (!own && !exported)
        throw invalid(
          `${formatObjectLocation(source)} has no manifest that names the keys. Name the whole directory of an export, or give them with --key and --sort`,
        );
      const parameters = own ? given : { ...exported!.parameters, TableName: name };
      const { definition } = own ?? define(new Fields(parameters));
      const lacks = exported?.features.filter((feature) => !featuresOf(definition).includes(feature));
      await inTransaction(call.store.db, async (tx) => {
        // Insert the task first, so that a concurrent retry waits here instead of failing on the table that the first call created.
        if (!(await insertTask(tx, id, 'import', {}))) return;
        const made = await insertTable(tx, name, { ...definition, isCreating: true });
        const table = { id: made.id, name, uuid: made.uuid };
        const counts = { files: 0, errors: EMPTY_TALLY, duplicates: EMPTY_TALLY, notes: EMPTY_TALLY };
        const state: ImportState = { ...initialState, table, source, parameters, found, lacks, ...counts };
        await updateTask(tx, id, { state });
      });
    },
  );
  return { ImportTableDescription: describeImport(task) };
};

/** Lists the source objects, and rejects a source that is empty, too large or ambiguous. */
async function inspectSource(objects: OssClient, source: ImportSource): Promise<ImportState['found'] & Partial<Manifest>> {
  let [listed, files, newestMs, areAllExported] = [0, 0, 0, true];
  let directory: string | undefined;
  let manifest: SourceFile | undefined;
  for await (const file of listObjects(objects, source)) {
    if (++listed > OBJECTS_MAX) throw invalid(`More than ${OBJECTS_MAX} objects begin with ${formatObjectLocation(source)}`);
    if (!matchesPrefix(source, file.key)) continue;
    const own = exportDirectoryOf(file.key);
    directory ??= own;
    if (own !== undefined && own !== directory)
      throw invalid(
        `${formatObjectLocation(source)} has several exports. Name one of them, such as ${formatObjectLocation({ ...source, prefix: own })}`,
      );
    if (own !== undefined && file.key === own + SUMMARY_MANIFEST) manifest = file;
    if (!hasItems(file)) continue;
    files++;
    newestMs = Math.max(newestMs, file.modifiedAtMs);
    areAllExported &&= own !== undefined;
  }
  if (files === 0) throw invalid(`There is no object with items at ${formatObjectLocation(source)}`);
  return {
    files,
    newestMs,
    isExport: areAllExported,
    ...(manifest && areAllExported && (await readManifest(objects, source.bucket, manifest))),
  };
}

async function readManifest(objects: OssClient, bucket: string, manifest: SourceFile): Promise<Manifest> {
  const summary = await json(readObject(objects, bucket, { ...manifest, size: Math.min(manifest.size, MANIFEST_BYTES_MAX) })).catch(
    (error) => {
      if (error instanceof FeitianError) throw error;
    },
  );
  const { data } = summarySchema.safeParse(summary);
  if (!data) throw invalid(`${formatObjectLocation({ bucket, prefix: manifest.key })} is not the manifest of an export`);
  return { items: data.itemCount, exported: data.feitianTable };
}

export const IMPORT_CALLS: Readonly<Record<string, Operation>> = {
  ImportTable: importTable,
  DescribeImport: async (call, fields) => ({ ImportTableDescription: describeImport(await findCopy(call, 'import', fields)) }),
  async ListImports(call, fields) {
    const { page, NextToken } = await listCopies<ImportState>(call, 'import', fields, 'PageSize');
    return { ImportSummaryList: page.map(summarizeImport), NextToken };
  },
};
