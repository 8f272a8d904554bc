/** Turns what a program has left in its private database into changes of relations, and uploads the tables that have changed. */

import type { DuckDBConnection } from '@duckdb/node-api';
import { memoize } from '../../base/memoize.ts';
import { asWarnings, joinNotes, type Notes } from '../../base/notes.ts';
import { ownValue } from '../../base/own-value.ts';
import { duckDbMessage, withoutSql } from '../../datasets/duckdb/database.ts';
import { FuxiError } from '../contract.ts';
import { catalogueNameOf, MAIN, nameProblem, ownSchemaOf, SOURCES_SCHEMA, schemaProblem, VIEW_ROWS_SCHEMA } from '../core/duckdb/names.ts';
import { describeReplacement } from '../differences-contract.ts';
import {
  DATABASE_NAME,
  type DatabaseResult,
  type GivenDatabase,
  type PrivateDatabase,
  RELATIONS_MAX,
  type Relation,
  type RelationColumn,
  type ResultRelation,
  type TableLocation,
  UNFETCHED,
} from '../duckdb-contract.ts';
import type { CopyWorkspace, RelationWriter, WrittenRelation } from '../engine-contract.ts';
import { schemaOfTable } from '../mirror-contract.ts';
import { columnsOf, hasCollation, type LeftRelation, listRelations, readSetup, withoutCollations } from './list-database.ts';
import type { Model } from './run-dbt.ts';
import { isMisfit, nameSql } from './sql-steps.ts';
import { builtInFunctions, storableView, type ViewChecker } from './store-view.ts';

export interface LeftDatabase {
  duckdb: PrivateDatabase;
  given: GivenDatabase;
  restored: ReadonlySet<string>;
  /** What dbt has built, by name. */
  models: ReadonlyMap<string, Model>;
  /** Its connection has the file attached. */
  workspace: CopyWorkspace;
  /** To a DuckDB without the file. */
  plain: DuckDBConnection;
  writer: RelationWriter;
}

type Changes = Pick<DatabaseResult, 'setup' | 'relations' | 'dropped'> & Notes;

export async function readDatabase(left: LeftDatabase): Promise<Changes> {
  const { given, restored, workspace, duckdb } = left;
  const all = await listRelations(workspace.connection);
  const own = ownRelations(duckdb, all);
  const reader = new RelationReader(left, all, own, await builtInFunctions(left.plain));
  const relations: ResultRelation[] = [];
  for (const [name, relation] of own) relations.push(...(await reader.read(name, relation)));
  const dropped = [...restored].filter((name) => !own.has(name) && Object.hasOwn(given.state.definitions, name));
  const warnings = dropped.map((name) => `the program has dropped ${name}, but it stays published; drop it in SQL if nothing needs it`);
  if (own.size === 0 && !duckdb.dbt) warnings.push('the program has left no table in the file FEITIAN_DUCKDB, so nothing is published');
  const setup = await readSetup(workspace.connection, all, workspace.directory);
  return { setup, relations, dropped, ...joinNotes(asWarnings([...warnings, ...reader.warnings]), reader.notes) };
}

/** The views that create-database.ts has put in place of sources and other tables. */
const isGivenView = ({ isView, statements: [create] }: LeftRelation): boolean =>
  isView && (create!.includes(`'${UNFETCHED}`) || create!.includes(`${DATABASE_NAME}.${SOURCES_SCHEMA}.rows_`));

/** The program's relations, by their names in the catalogue. Errors: InvalidJob. */
function ownRelations(duckdb: PrivateDatabase, all: readonly LeftRelation[]): Map<string, LeftRelation> {
  // dlt merges through a schema of this name.
  const unpublished = [SOURCES_SCHEMA, VIEW_ROWS_SCHEMA, ...(duckdb.dbt ? [] : [`${duckdb.schema}_staging`])];
  const own = new Map<string, LeftRelation>();
  for (const relation of all.filter((each) => !unpublished.includes(each.schema.toLowerCase()) && !isGivenView(each))) {
    const { schema, table } = relation;
    const name = catalogueNameOf(duckdb, relation);
    const refuse = (why: string): never => {
      throw new FuxiError('InvalidJob', `the program has written ${schema}.${table}, ${why}`);
    };
    const problem = nameProblem(table) ?? nameProblem(schema) ?? schemaProblem(schemaOfTable(name));
    if (problem) refuse(`whose name the cluster can't have, ${problem}`);
    if (!duckdb.dbt && schemaOfTable(name) !== ownSchemaOf(duckdb))
      refuse(`but its output is the schema ${duckdb.schema}; write to that, or to ${MAIN}. In dlt, that is the dataset_name`);
    if (own.has(name)) refuse(`and also ${own.get(name)!.schema}.${own.get(name)!.table}, which are both ${name} in the cluster`);
    own.set(name, relation);
  }
  if (own.size > RELATIONS_MAX)
    throw new FuxiError('InvalidJob', `the program has written ${own.size} tables and views; at most ${RELATIONS_MAX} are allowed`);
  return own;
}

class RelationReader {
  readonly notes: string[] = [];
  readonly warnings: string[] = [];
  readonly #left: LeftDatabase;
  /** Where the rows of each relation are read, by its name in the catalogue. */
  readonly #rows = new Map<string, string>();
  readonly #checker: ViewChecker;

  constructor(left: LeftDatabase, all: readonly LeftRelation[], own: ReadonlyMap<string, LeftRelation>, builtIn: ReadonlySet<string>) {
    const { duckdb, plain, writer, workspace } = left;
    this.#left = left;
    for (const each of all.filter(isGivenView)) this.#rows.set(catalogueNameOf(duckdb, each), nameSql(each));
    for (const [name, each] of own) this.#rows.set(name, nameSql(each));
    for (const each of all) if (each.schema === VIEW_ROWS_SCHEMA && own.has(each.table)) this.#rows.set(each.table, nameSql(each));
    const columnsOfName = memoize((name: string) => columnsOf(workspace.connection, this.#rows.get(name)!));
    const hasCollationIn = memoize((name: string) => hasCollation(workspace.connection, this.#rows.get(name)!));
    this.#checker = { connection: plain, writer, builtIn, columnsOf: columnsOfName, hasCollation: hasCollationIn, nameOf: () => undefined };
  }

  /** @returns nothing for a relation that the run has only read */
  async read(name: string, relation: LeftRelation): Promise<ResultRelation[]> {
    const { given, models, duckdb, restored, writer } = this.#left;
    const before = ownValue(given.stored, name);
    const definition = ownValue(given.state.definitions, name);
    const model = models.get(name);
    const isAsGiven = !model && restored.has(name) && relation.statements[0] === definition?.statements[0];
    let written: WrittenRelation;
    try {
      written = await this.#write(name, relation, before, model);
    } catch (error) {
      if (!relation.isView || !isMisfit(error)) throw writer.asTaskError(error, `${name}: `);
      // A view may have lost a table that this run did not build.
      if (isAsGiven && String((error as Error).message).includes(UNFETCHED))
        this.warnings.push(`the view ${name} may give old or other rows than in its project, until a run builds it again`);
      if (isAsGiven) return [];
      const why = withoutSql(duckDbMessage(error));
      throw new FuxiError('InvalidJob', `the view ${name} can't be read without its program; make it a table: ${why}`);
    }
    // An unchanged table is published only if the run has built it, or if a command or a hook keeps it.
    const isOfProgram = model !== undefined || (definition !== undefined && !(duckdb.dbt && definition.isModel));
    if (written.content.kind === 'unchanged' && !isOfProgram) return [];
    const { schema, table } = relation;
    const { columns, content, rows } = written;
    const comment = relation.comment ?? model?.description ?? before?.comment ?? null;
    const origin = { description: comment ?? undefined, parents: model?.parents };
    // Such a view needs files or extensions, so it can't be created again without its program.
    const hasStoredRows = this.#rows.get(name) !== nameSql(relation);
    const spelling = table === table.toLowerCase() ? null : table;
    return [
      {
        ...{ schema, table, rows, isModel: model !== undefined || definition?.isModel === true },
        statements: hasStoredRows && rows !== undefined ? [] : relation.statements,
        change: { name, base: before?.stamp, spelling, columns, comment, content, origin },
      },
    ];
  }

  async #write(name: string, relation: LeftRelation, before: Relation | undefined, model: Model | undefined): Promise<WrittenRelation> {
    const { workspace, writer } = this.#left;
    const described = new Map(Object.entries(model?.columns ?? {}).map(([column, text]) => [column.toLowerCase(), text]));
    const columns = (await this.#checker.columnsOf(name)).map((column): RelationColumn => {
      const comment = relation.columnComments.get(column.name) ?? described.get(column.name.toLowerCase());
      return comment === undefined ? column : { ...column, comment };
    });
    if (relation.isView) {
      const checker = { ...this.#checker, nameOf: (parts: readonly string[]) => this.#nameOf(parts, relation) };
      const view = await storableView(checker, relation.statements[0]!, columns);
      if (!('whyNot' in view)) return writer.writeView(before, columns, view);
      this.notes.push(`the view ${name} is published as a table with its present rows, because ${view.whyNot}`);
    }
    const query = withoutCollations(this.#rows.get(name)!, columns);
    const written = await writer.writeTable(workspace, before, columns, { query, definition: model?.sql });
    if (written.replacement) this.notes.push(describeReplacement(name, written.replacement));
    return written;
  }

  /** DuckDB looks for a name without a schema in that of the view first. */
  #nameOf(parts: readonly string[], view: TableLocation): string | undefined {
    const table = parts.at(-1)!;
    const qualifiers = parts.slice(0, -1);
    const isOfFile = qualifiers[0]?.toLowerCase() === DATABASE_NAME;
    if (qualifiers.length === 2 && !isOfFile) return undefined;
    const named = qualifiers.length === 1 && isOfFile ? MAIN : qualifiers.at(-1);
    const schemas = named === undefined ? [view.schema, MAIN] : [named];
    return schemas.map((schema) => catalogueNameOf(this.#left.duckdb, { schema, table })).find((name) => this.#rows.has(name));
  }
}
