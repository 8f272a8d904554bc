/** Where a program finds the cluster's tables: in which database and schema, and in which spelling. */

import { ownValue } from '../../../base/own-value.ts';
import { quotedName } from '../../../base/sql-quote.ts';
import type {
  DatabaseState,
  GivenDatabase,
  GivenRelation,
  Layout,
  Namespace,
  PrivateDatabase,
  TableLocation,
} from '../../duckdb-contract.ts';
import { DATABASE_NAME, DEFAULT_SCHEMA, splitTableName, USUAL_LAYOUT } from '../../duckdb-contract.ts';
import { MAIN } from './names.ts';

type Given = Pick<GivenDatabase, 'needs' | 'state' | 'schemas'>;

export const layoutOf = ({ needs }: Pick<Given, 'needs'>): Layout => needs.layout ?? USUAL_LAYOUT;

/** The names of the files, by their databases. The program's own is the first. */
export function filesOf({ database, schemas, tables }: Layout): Map<string, string> {
  const files = new Map([[database, `${database}.duckdb`]]);
  for (const namespace of [...Object.values(schemas), ...Object.values(tables)])
    if (!files.has(namespace.database)) files.set(namespace.database, `other.${files.size}.duckdb`);
  return files;
}

export class Locations {
  readonly #given: Given;
  readonly #layout: Layout;
  readonly #defaultSchema: string;
  readonly #databases: ReadonlySet<string>;
  readonly #spellings: ReadonlyMap<string, string>;

  constructor({ dbt }: PrivateDatabase, given: Given) {
    this.#given = given;
    this.#layout = layoutOf(given);
    this.#defaultSchema = dbt ? MAIN : DEFAULT_SCHEMA;
    this.#databases = new Set(filesOf(this.#layout).keys());
    // The program's own spelling wins, because dbt refuses a relation that is spelled otherwise than its model.
    const withCapitals = (given.schemas ?? []).filter((schema) => schema !== schema.toLowerCase());
    const spellings = [...withCapitals, ...Object.values(given.state.definitions).map(({ schema }) => schema)];
    this.#spellings = new Map(spellings.map((spelling) => [spelling.toLowerCase(), spelling]));
  }

  /** @param name the catalogue's */
  ofSchema(name: string): Namespace {
    const { database, schemas } = this.#layout;
    return this.#spelled(ownValue(schemas, name) ?? { database, schema: name === DEFAULT_SCHEMA ? this.#defaultSchema : name });
  }

  /** A relation stays where its program has created it, except that a model follows its project to another database. */
  of({ name, spelling }: Pick<GivenRelation, 'name' | 'spelling'>): TableLocation {
    const { schema, table } = splitTableName(name);
    const declared = ownValue(this.#layout.tables, name);
    const namespace = declared ? this.#spelled(declared) : this.ofSchema(schema);
    const definition = ownValue(this.#given.state.definitions, name);
    const spellings = [spelling, ownValue(this.#layout.spellings, name)];
    if (!definition) return { ...namespace, table: spellings.find((each) => each !== table && each?.toLowerCase() === table) ?? table };
    const { database = this.#layout.database } = definition;
    const follows =
      definition.isModel || declared !== undefined || this.#given.needs.sources.includes(name) || !this.#databases.has(database);
    return { database: follows ? namespace.database : database, schema: definition.schema, table: definition.table };
  }

  #spelled({ database, schema }: Namespace): Namespace {
    return { database, schema: this.#spellings.get(schema.toLowerCase()) ?? schema };
  }
}

const NAME = String.raw`(?:"(?:[^"]|"")+"|[\p{L}\p{N}_$]+)`;
const QUALIFIER = new RegExp(String.raw`(?<![\p{L}\p{N}_$".])${NAME}(?=\.${NAME}\.${NAME})`, 'gu');

/** Gives the statements of earlier runs the name that the program's database has now. Strings count too, since `nextval` takes a name as one. */
export function withDatabaseName(state: DatabaseState, database: string): DatabaseState {
  const { database: earlier = DATABASE_NAME } = state;
  if (earlier === database) return state;
  const isEarlier = (name: string): boolean => name.replace(/^"|"$/g, '').toLowerCase() === earlier.toLowerCase();
  const rename = (sql: string): string => sql.replace(QUALIFIER, (name) => (isEarlier(name) ? quotedName(database) : name));
  const definitions = Object.entries(state.definitions).map(([name, each]) => [name, { ...each, statements: each.statements.map(rename) }]);
  return { ...state, database, setup: state.setup && rename(state.setup), definitions: Object.fromEntries(definitions) };
}
