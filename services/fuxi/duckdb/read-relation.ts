/** Turns one table or view of a private database into the change of a relation. */

import { memoize } from '../../base/memoize.ts';
import { ownValue } from '../../base/own-value.ts';
import { duckDbMessage, withoutSql } from '../../datasets/duckdb/database.ts';
import { FuxiError } from '../contract.ts';
import { filesOf, layoutOf } from '../core/duckdb/layout.ts';
import { catalogueNameOf, MAIN } from '../core/duckdb/names.ts';
import { createsView } from '../core/duckdb/roles.ts';
import { describeReplacement } from '../differences-contract.ts';
import { type Relation, type RelationColumn, type ResultRelation, type TableLocation, UNFETCHED } from '../duckdb-contract.ts';
import type { WrittenRelation } from '../engine-contract.ts';
import { schemaOfTable } from '../mirror-contract.ts';
import { exactViewStatement, planOf, tablesIn, viewStatement, writtenViewStatement } from './exact-sql.ts';
import { columnsOf, hasCollation, type LeftRelation, withoutCollations } from './list-database.ts';
import type { LeftDatabase, LeftRelations } from './read-database.ts';
import type { Model } from './run-dbt.ts';
import { isMisfit, nameSql } from './sql-steps.ts';
import { storableView, type ViewChecker } from './store-view.ts';

interface LeftView {
  /** Undefined if no text is known to have its query. */
  statement: string | undefined;
  /** False if it can't be read without its program. */
  hasPlan: boolean;
  /** A table that it reads, and whose rows were not fetched. */
  stub?: string | undefined;
}

const spellingOf = (name: string): string | undefined => (name === name.toLowerCase() ? undefined : name);

export class RelationReader {
  readonly notes: string[] = [];
  readonly warnings: string[] = [];
  readonly #left: LeftDatabase;
  readonly #found: LeftRelations;
  readonly #checker: ViewChecker;

  constructor(left: LeftDatabase, found: LeftRelations, builtIn: ReadonlySet<string>) {
    const { plain, writer, workspace } = left;
    this.#left = left;
    this.#found = found;
    const columnsOfName = memoize((name: string) => columnsOf(workspace.connection, this.#rowsSql(name)));
    const hasCollationIn = memoize((name: string) => hasCollation(workspace.connection, this.#rowsSql(name)));
    this.#checker = { connection: plain, writer, builtIn, columnsOf: columnsOfName, hasCollation: hasCollationIn, nameOf: () => undefined };
  }

  /** @returns nothing for a relation that the run has only read */
  async read(name: string): Promise<ResultRelation[]> {
    const { given, duckdb, created, writer } = this.#left;
    const relation = this.#found.named.get(name)!;
    const definition = ownValue(given.state.definitions, name);
    const model = this.#modelOf(name);
    const view = relation.isView ? await this.#examineView(name, relation) : undefined;
    const isAsGiven = !model && created.restored.has(name) && view?.statement === definition?.statements[0];
    let written: WrittenRelation | undefined;
    try {
      written = view ? await this.#writeView(name, view) : await this.#writeRows(name, ownValue(given.stored, name));
    } catch (error) {
      if (!view || !isMisfit(error)) throw writer.asTaskError(error, `${name}: `);
      const why = withoutSql(duckDbMessage(error));
      if (!isAsGiven) throw new FuxiError('InvalidJob', `the view ${name} can't be read without its program; make it a table: ${why}`);
      if (!why.includes(UNFETCHED)) return [];
    }
    if (!written && !isAsGiven) throw new FuxiError('InvalidJob', `the view ${name} needs the rows of ${view!.stub}; make it a table`);
    if (!written) {
      this.warnings.push(`the view ${name} may give old or other rows than in its project, until a run builds it again`);
      return [];
    }
    // An unchanged table is published only if the run has built it, or if a command or a hook keeps it.
    const isOfProgram = model !== undefined || (definition !== undefined && !(duckdb.dbt && definition.isModel));
    if (written.content.kind === 'unchanged' && !isOfProgram) return [];
    return [{ ...this.#resultOf(name, written), statements: view ? statementsOf(view, written) : relation.statements }];
  }

  /** Writes all rows of a table or a view. */
  async readRows(name: string): Promise<ResultRelation> {
    const before = ownValue(this.#left.given.stored, name);
    const written = await this.#writeRows(name, before && { ...before, files: undefined });
    return { ...this.#resultOf(name, written), statements: [] };
  }

  #modelOf(name: string): Model | undefined {
    return ownValue(this.#left.dbt?.models ?? {}, name);
  }

  #rowsSql(name: string): string {
    return nameSql(this.#found.viewRows.get(name) ?? this.#found.named.get(name)!);
  }

  #resultOf(name: string, { columns, content, rows }: WrittenRelation): Omit<ResultRelation, 'statements'> {
    const { given } = this.#left;
    const { database, schema, table, comment: ownComment } = this.#found.named.get(name)!;
    const before = ownValue(given.stored, name);
    const definition = ownValue(given.state.definitions, name);
    const model = this.#modelOf(name);
    const comment = ownComment ?? model?.description ?? before?.comment ?? null;
    const origin = { description: comment ?? undefined, parents: model?.parents };
    const isOwnSchema = schema.toLowerCase() === schemaOfTable(name);
    const spellings = { spelling: spellingOf(table) ?? null, schemaSpelling: isOwnSchema ? spellingOf(schema) : undefined };
    return {
      ...{ schema, table, rows },
      database: database === layoutOf(given).database ? undefined : database,
      isModel: model !== undefined || definition?.isModel === true,
      lastBatchMs: (model ?? definition)?.lastBatchMs,
      change: { name, base: before?.stamp, ...spellings, columns, comment, content, origin },
    };
  }

  async #examineView(name: string, view: LeftRelation): Promise<LeftView> {
    const { duckdb, given, workspace } = this.#left;
    const compiled = this.#modelOf(name)?.sql;
    const definition = ownValue(given.state.definitions, name);
    const earlier = definition && createsView(definition) ? definition.statements : [];
    const written = compiled === undefined ? earlier : [viewStatement(view, compiled)];
    const plan = await planOf(workspace.connection, `from ${nameSql(view)}`);
    if (plan === undefined) return { statement: await writtenViewStatement(workspace.connection, view, written), hasPlan: false };
    const tables = tablesIn(plan).map((table) => catalogueNameOf(duckdb, table));
    const statement = await exactViewStatement(workspace.connection, view, plan, written);
    return { statement, hasPlan: true, stub: tables.find((table) => this.#found.stubs.has(table)) };
  }

  /** @returns undefined if it must be published with its rows, but reads a stub */
  async #writeView(name: string, { statement, stub }: LeftView): Promise<WrittenRelation | undefined> {
    const { given, writer } = this.#left;
    const before = ownValue(given.stored, name);
    const columns = await this.#columnsOf(name);
    const view = await this.#storableView(name, statement, columns);
    if (!('whyNot' in view)) return writer.writeView(before, columns, view);
    if (stub !== undefined) return undefined;
    const written = await this.#writeRows(name, before);
    this.notes.push(`the view ${name} is published as a table with its present rows, because ${view.whyNot}`);
    return written;
  }

  async #storableView(name: string, statement: string | undefined, columns: RelationColumn[]): ReturnType<typeof storableView> {
    const setting = ownValue(this.#left.dbt?.viewSettings ?? {}, name);
    if (setting !== undefined) return { whyNot: `it depends on ${setting}` };
    if (statement === undefined)
      return { whyNot: this.#found.viewRows.has(name) ? 'it reads files, or needs an extension' : "DuckDB can't print its query exactly" };
    const view = this.#found.named.get(name)!;
    return storableView({ ...this.#checker, nameOf: (parts) => this.#nameOf(parts, view) }, statement, columns);
  }

  async #columnsOf(name: string): Promise<RelationColumn[]> {
    const relation = this.#found.named.get(name)!;
    const described = new Map(Object.entries(this.#modelOf(name)?.columns ?? {}).map(([column, text]) => [column.toLowerCase(), text]));
    return (await this.#checker.columnsOf(name)).map((column): RelationColumn => {
      const comment = relation.columns.get(column.name)?.comment ?? described.get(column.name.toLowerCase());
      return comment === undefined ? column : { ...column, comment };
    });
  }

  async #writeRows(name: string, before: Relation | undefined): Promise<WrittenRelation> {
    const { workspace, writer } = this.#left;
    const columns = await this.#columnsOf(name);
    const query = withoutCollations(this.#rowsSql(name), columns);
    const written = await writer.writeTable(workspace, before, columns, { query, definition: this.#modelOf(name)?.sql });
    if (written.replacement) this.notes.push(describeReplacement(name, written.replacement));
    return { ...written, columns: withKeptConstraints(written.columns, before, this.#found.named.get(name)!) };
  }

  /** DuckDB looks for a name without a schema in that of the view first. */
  #nameOf(parts: readonly string[], view: TableLocation): string | undefined {
    const { duckdb, given } = this.#left;
    const table = parts.at(-1)!;
    const qualifiers = parts.slice(0, -1);
    const isInFiles = [...filesOf(layoutOf(given)).keys()].some((database) => database.toLowerCase() === qualifiers[0]?.toLowerCase());
    if (qualifiers.length === 2 && !isInFiles) return undefined;
    const named = qualifiers.length === 1 && isInFiles ? MAIN : qualifiers.at(-1);
    const schemas = named === undefined ? [view.schema, MAIN] : [named];
    return schemas.map((schema) => catalogueNameOf(duckdb, { schema, table })).find((name) => this.#found.named.has(name));
  }
}

/** None if the next run can't create the view again. */
function statementsOf({ statement, hasPlan }: LeftView, { rows }: WrittenRelation): string[] {
  const isPublishedAsView = rows === undefined;
  return statement !== undefined && (hasPlan || isPublishedAsView) ? [statement] : [];
}

/** A column keeps the `not null` and the default that it has in the cluster, unless the program has removed them. */
function withKeptConstraints(columns: Relation['columns'], before: Relation | undefined, left: LeftRelation): Relation['columns'] {
  return columns.map((column) => {
    const earlier = before?.columns.find(({ id }) => id === column.id);
    const { isRequired, hasDefault } = left.columns.get(column.name) ?? {};
    return {
      ...column,
      ...(isRequired && earlier?.isRequired && { isRequired: true }),
      ...(hasDefault && earlier?.default !== undefined && { default: earlier.default }),
    };
  });
}
