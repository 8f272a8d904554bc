import type { DuckDBValue } from '@duckdb/node-api';
import type { Edit } from '../core/edited-sql.ts';
import type { Token } from '../core/sql-tokens.ts';
import type { MeasureQuery } from '../measure-queries.ts';
import type { CopyInput, ResultColumn, SqlAnswer, SqlSession } from '../session-contract.ts';
import { type Answer, emptyAnswer, rowsOf, type Statement, serverStatement, textColumns } from './answer.ts';
import { currentUserEdits } from './catalogue-edits.ts';
import { readsCatalogueTable } from './catalogue-query.ts';
import { decodeCopy } from './copy-in/decode-copy.ts';
import type { CopyOptions } from './copy-options.ts';
import { Cursors } from './cursors.ts';
import { type EngineStatement, prepareInEngine, type StatementText } from './engine-statement.ts';
import { SERVER_VERSION } from './known-settings.ts';
import { warnOfLostNanoseconds } from './lost-nanoseconds.ts';
import { OpenRows } from './open-rows.ts';
import { type Command, parseCommand } from './parse-command.ts';
import { PostgresError } from './postgres-error.ts';
import { postgresType } from './postgres-types.ts';
import { listThrough } from './read-tables.ts';
import { type OutputColumn, outputColumn } from './result-values.ts';
import { SessionCatalogue } from './session-catalogue.ts';
import type { SessionSettings } from './session-settings.ts';
import { TransactionBlock } from './transaction-block.ts';

/** The SQLSTATE undefined_table. */
const UNKNOWN_TABLE = '42P01';
const OIDS = postgresType('_oid');

export interface ClientSessionOptions {
  readonly engine: SqlSession;
  readonly measure: MeasureQuery;
  readonly user: string;
  readonly database: string;
  readonly settings: SessionSettings;
  /** Closes all prepared statements, or one. Returns false if there is none of that name. */
  deallocate(name: string | undefined): boolean;
  /** Asks the client for the data of `copy … from stdin`. */
  receiveCopy(columns: number, isBinary: boolean): AsyncIterable<Buffer>;
  warn(error: PostgresError, severity?: 'WARNING' | 'NOTICE'): void;
}

/**
 * Runs the statements of one Postgres client. It handles transactions, cursors and settings itself, sends queries about metadata to an emulated
 * `pg_catalog`, and passes the rest to the SQL engine.
 */
export class ClientSession {
  readonly #options: ClientSessionOptions;
  readonly #catalogue: SessionCatalogue;
  readonly #cursors = new Cursors();
  readonly transaction: TransactionBlock;

  constructor(options: ClientSessionOptions) {
    this.#options = options;
    const { engine, user, database, settings, warn } = options;
    this.transaction = new TransactionBlock({ engine, settings, cursors: this.#cursors, warn });
    this.#catalogue = new SessionCatalogue(
      () => listThrough(engine),
      { user, database, version: SERVER_VERSION },
      () => settings.all(),
    );
  }

  async prepare(text: Omit<StatementText, 'edits'>): Promise<Statement> {
    const command = parseCommand(text.tokens);
    await this.#admit(command);
    const statement = await this.#prepareCommand(command, text);
    const run: Statement['run'] = async (values, signal) => {
      await this.#admit(command);
      return statement.run(values, signal);
    };
    return { ...statement, run };
  }

  /** Checks the transaction state before a statement is prepared, and before each run. Status `E` is Postgres's code for a failed transaction. */
  async #admit({ kind }: Command): Promise<void> {
    if (this.transaction.status === 'E' && !['commit', 'rollback', 'rollback to'].includes(kind))
      throw new PostgresError('failedTransaction', 'current transaction is aborted, commands ignored until end of transaction block');
    if (['engine', 'copy', 'copy in', 'declare'].includes(kind)) await this.transaction.takeSnapshot();
  }

  async #prepareCommand(command: Command, text: Omit<StatementText, 'edits'>): Promise<Statement> {
    switch (command.kind) {
      case 'engine':
        return this.#prepareQuery(text);
      case 'copy':
        return this.#prepareCopy({ ...text, tokens: command.query }, command.isTable, command.options);
      case 'copy in':
        return this.#prepareCopyIn({ ...text, tokens: text.tokens.slice(0, command.tokenCount) }, command.options);
      case 'declare':
        return this.#prepareCursor({ ...text, tokens: command.query }, command);
      case 'fetch':
        return serverStatement(() => this.#cursors.fetch(command), command.moves ? [] : this.#cursors.get(command.name).answer.columns);
      case 'show': {
        const { settings } = this.#options;
        const rows = (): string[][] => (command.name === 'all' ? settings.all() : [[settings.get(command.name)]]);
        const columns = command.name === 'all' ? textColumns('name', 'setting') : textColumns(command.name);
        return serverStatement(async () => ({ columns, rows: rowsOf(rows()), tag: () => 'SHOW' }), columns);
      }
      default:
        return serverStatement(async () => emptyAnswer(await this.#run(command)));
    }
  }

  /** Cursors are also portals, so clients can describe them by name. */
  cursorColumns(name: string): Answer['columns'] {
    return this.#cursors.get(name).answer.columns;
  }

  async close(): Promise<void> {
    await this.#cursors.closeAll();
    await this.#catalogue.close();
    await this.#options.engine.close();
  }

  /** `edits` are the server's own rewrites of the text. */
  async #prepareQuery(text: Omit<StatementText, 'edits'>, edits: readonly Edit[] = []): Promise<Statement> {
    if (this.#catalogue.handles(text.tokens)) {
      try {
        const catalogueEdits = this.#catalogue.edit(text.tokens);
        return this.#toStatement(await prepareInEngine(this.#catalogue, { ...text, edits: [...edits, ...catalogueEdits] }), text.tokens);
      } catch (error) {
        if ((error as PostgresError).sqlState !== UNKNOWN_TABLE) throw error;
      }
    }
    const { engine, measure, user } = this.#options;
    const all = [...edits, ...currentUserEdits(text.tokens, user)];
    return this.#toStatement(await measure(() => prepareInEngine(engine, { ...text, edits: all })), text.tokens);
  }

  #toStatement(prepared: EngineStatement, tokens: readonly Token[]): Statement {
    // Report `…oids` columns as `oid[]`. asyncpg introspects each unknown array type, so any other type would make it recurse forever.
    const isAboutTypes = readsCatalogueTable(tokens, 'pg_type');
    const toOutput = (column: ResultColumn): OutputColumn =>
      isAboutTypes && /oids$/.test(column.name) ? outputColumn(column, OIDS) : outputColumn(column);
    return {
      parameters: prepared.parameters,
      columns: prepared.columns.map(toOutput),
      run: async (values, signal) => {
        const answer = await prepared.run(values, signal);
        for (const note of answer.notes ?? []) this.#options.warn(new PostgresError('successfulCompletion', note), 'NOTICE');
        const warn = (text: string): void => this.#options.warn(new PostgresError('warning', text), 'WARNING');
        const rows = new OpenRows(warnOfLostNanoseconds(answer.columns, answer.rows, warn));
        return { columns: answer.columns.map(toOutput), rows, tag: (count) => tagOf(answer, count) };
      },
      close: () => prepared.close(),
    };
  }

  async #prepareCopy(text: Omit<StatementText, 'edits'>, isTable: boolean, options: CopyOptions): Promise<Statement> {
    const statement = await this.#prepareQuery(text, isTable ? selectAll(text) : []);
    const run = async (values: readonly DuckDBValue[], signal: AbortSignal): Promise<Answer> => {
      return { ...(await statement.run(values, signal)), copy: options, tag: (rows) => `COPY ${rows}` };
    };
    return { ...statement, columns: [], run };
  }

  async #prepareCopyIn(text: Omit<StatementText, 'edits'>, options: CopyOptions): Promise<Statement> {
    const { engine, measure, receiveCopy } = this.#options;
    const prepared = await measure(() => prepareInEngine(engine, { ...text, edits: [] }));
    const input: CopyInput = (columns) => decodeCopy(receiveCopy(columns.length, options.format === 'binary'), columns, options);
    return this.#toStatement({ ...prepared, run: (values, signal) => prepared.run(values, signal, input) }, text.tokens);
  }

  async #prepareCursor(text: Omit<StatementText, 'edits'>, { name, hold }: { name: string; hold: boolean }): Promise<Statement> {
    const statement = await this.#prepareQuery(text);
    const run = async (values: readonly DuckDBValue[], signal: AbortSignal): Promise<Answer> => {
      if (!hold && !this.transaction.isBlock) {
        throw new PostgresError('noActiveTransaction', 'DECLARE CURSOR can only be used in transaction blocks', {
          hint: 'Use begin first, or declare the cursor with hold.',
        });
      }
      this.#cursors.checkNew(name);
      this.#cursors.add(name, { answer: await statement.run(values, signal), hold, isNew: true });
      return emptyAnswer('DECLARE CURSOR');
    };
    return { ...statement, columns: [], run };
  }

  /** Runs a command that returns no rows. @returns its command tag */
  async #run(command: Exclude<Command, { kind: 'engine' | 'copy' | 'copy in' | 'declare' | 'fetch' | 'show' }>): Promise<string> {
    const { transaction } = this;
    switch (command.kind) {
      case 'begin':
        transaction.begin();
        for (const [name, value] of command.modes) transaction.set(name, value, true);
        return command.tag;
      case 'commit':
      case 'rollback':
        return (await transaction.end(command.kind, command.chains)).toUpperCase();
      case 'savepoint':
      case 'release':
        transaction[command.kind](command.name);
        return command.kind.toUpperCase();
      case 'rollback to':
        await transaction.rollbackTo(command.name);
        return 'ROLLBACK';
      case 'set':
        for (const [name, value] of command.assignments) transaction.set(name, value, command.isLocal);
        return command.tag;
      case 'reset all':
        this.#options.settings.resetAll();
        return 'RESET';
      case 'discard':
        return this.#discard(command.what);
      case 'deallocate':
        if (!this.#options.deallocate(command.name)) {
          throw new PostgresError('unknownStatement', `prepared statement "${command.name}" does not exist`);
        }
        return command.name === undefined ? 'DEALLOCATE ALL' : 'DEALLOCATE';
      case 'close':
        if (command.name === undefined) await this.#cursors.closeAll();
        else await this.#cursors.close(command.name);
        return command.name === undefined ? 'CLOSE CURSOR ALL' : 'CLOSE CURSOR';
      case 'nothing':
        return command.tag;
    }
  }

  async #discard(what: string): Promise<string> {
    if (what === 'all') {
      if (this.transaction.status !== 'I' || this.transaction.hasSnapshot)
        throw new PostgresError('activeTransaction', 'DISCARD ALL cannot run inside a transaction block');
      await this.#cursors.closeAll();
      this.#options.deallocate(undefined);
      this.#options.settings.resetAll();
    }
    if (what.startsWith('temp')) await this.transaction.takeSnapshot();
    if (what === 'all' || what.startsWith('temp')) await this.#options.engine.dropTemporaryTables();
    return `DISCARD ${what.toUpperCase()}`;
  }
}

/** Edits that turn the table of a COPY statement, `t` or `t (a, b)`, into a query. */
function selectAll({ original, tokens }: Pick<StatementText, 'original' | 'tokens'>): Edit[] {
  const [first, open, close] = [tokens[0]!, tokens.find(({ value, kind }) => value === '(' && kind === 'symbol'), tokens.at(-1)!];
  const columns = open ? original.slice(open.end, close.start) : '*';
  const select = { start: first.start, end: first.start, text: `select ${columns} from ` };
  return open ? [select, { start: open.start, end: close.end, text: '' }] : [select];
}

function tagOf({ command, changed }: SqlAnswer, rows: number): string {
  if (command === 'INSERT') return `INSERT 0 ${changed ?? rows}`;
  if (['UPDATE', 'DELETE', 'MERGE', 'COPY'].includes(command)) return `${command} ${changed ?? rows}`;
  return command === 'SELECT' ? `SELECT ${rows}` : command;
}
