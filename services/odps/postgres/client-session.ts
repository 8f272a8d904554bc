import type { DuckDBValue } from '@duckdb/node-api';
import type { Edit } from '../core/edited-sql.ts';
import type { Token } from '../core/sql-tokens.ts';
import type { MeasureQuery } from '../measure-queries.ts';
import type { ResultColumn, SqlAnswer, SqlSession } from '../session-contract.ts';
import { type Answer, done, ownStatement, rowsOf, type Statement, textColumns } from './answer.ts';
import { withUser } from './catalogue-edits.ts';
import { readsCatalogueTable } from './catalogue-query.ts';
import type { CopyOptions } from './copy-options.ts';
import { Cursors } from './cursors.ts';
import { type EngineStatement, prepareInEngine, type StatementText } from './engine-statement.ts';
import { OpenRows } from './open-rows.ts';
import { type Command, parseCommand } from './parse-command.ts';
import { PostgresError } from './postgres-error.ts';
import { postgresType } from './postgres-types.ts';
import { type OutputColumn, outputColumn } from './result-values.ts';
import { Savepoints } from './savepoints.ts';
import type { TransactionState } from './server-messages.ts';
import { SessionCatalogue } from './session-catalogue.ts';
import { SERVER_VERSION, type SessionSettings } from './session-settings.ts';

const METHODS = { savepoint: 'add', release: 'release', 'rollback to': 'returnTo' } as const;

/** The code of an error that says so. */
const UNKNOWN_TABLE = '42P01';
const STAYS = new PostgresError({ sqlState: '01000' }, 'what the transaction has changed stays changed', {
  detail: 'Each change is made for good at once.',
  hint: 'The rows of the last day can still be read: "show versions t", and "from t at (version => 3)".',
});
const OIDS = postgresType('_oid');

export interface ClientSessionOptions {
  readonly engine: SqlSession;
  readonly measure: MeasureQuery;
  readonly user: string;
  readonly database: string;
  readonly settings: SessionSettings;
  /** Closes all prepared statements, or one. Returns false if there is none of that name. */
  deallocate(name: string | undefined): boolean;
  warn(error: PostgresError, severity?: 'WARNING' | 'NOTICE'): void;
}

/** Runs the statements of one client: its own are transactions, cursors and settings, the others go to the engine. */
export class ClientSession {
  readonly #options: ClientSessionOptions;
  readonly #catalogue: SessionCatalogue;
  readonly #cursors = new Cursors();
  #state: TransactionState = 'I';
  readonly #savepoints = new Savepoints();

  constructor(options: ClientSessionOptions) {
    this.#options = options;
    const { engine, user, database, settings } = options;
    this.#catalogue = new SessionCatalogue(engine, { user, database, version: SERVER_VERSION, settings: settings.all() });
  }

  get state(): TransactionState {
    return this.#state;
  }

  /** After an error, a transaction accepts nothing but its end. */
  fail(): void {
    if (this.#state === 'T') this.#state = 'E';
  }

  async prepare(text: Omit<StatementText, 'edits'>): Promise<Statement> {
    const command = parseCommand(text.tokens);
    this.#checkState(command);
    const statement = await this.#prepareCommand(command, text);
    const run: Statement['run'] = async (values, signal) => {
      this.#checkState(command);
      return statement.run(values, signal);
    };
    return { ...statement, run };
  }

  #checkState({ kind }: Command): void {
    if (this.#state !== 'E' || ['commit', 'rollback', 'rollback to'].includes(kind)) return;
    throw new PostgresError('failedTransaction', 'current transaction is aborted, commands ignored until end of transaction block');
  }

  async #prepareCommand(command: Command, text: Omit<StatementText, 'edits'>): Promise<Statement> {
    switch (command.kind) {
      case 'engine':
        return this.#prepareQuery(text);
      case 'copy':
        return this.#prepareCopy({ ...text, tokens: command.query }, command.isTable, command.options);
      case 'declare':
        return this.#prepareCursor({ ...text, tokens: command.query }, command);
      case 'fetch':
        return ownStatement(() => this.#cursors.fetch(command), command.moves ? [] : this.#cursors.get(command.name).answer.columns);
      case 'show': {
        const rows = command.name === 'all' ? this.#options.settings.all() : [[this.#options.settings.get(command.name)]];
        const columns = command.name === 'all' ? textColumns('name', 'setting') : textColumns(command.name);
        return ownStatement(async () => ({ columns, rows: rowsOf(rows), tag: () => 'SHOW' }), columns);
      }
      default:
        return ownStatement(async () => done(await this.#run(command)));
    }
  }

  /** Cursors are portals too: clients ask for their columns by name. */
  cursorColumns(name: string): Answer['columns'] {
    return this.#cursors.get(name).answer.columns;
  }

  /** Ends portals and their queries when the client is done with them. */
  async close(): Promise<void> {
    await this.#cursors.closeAll();
    await this.#catalogue.close();
    await this.#options.engine.close();
  }

  /** `edits`: what the server itself changes in the text. */
  async #prepareQuery(text: Omit<StatementText, 'edits'>, edits: readonly Edit[] = []): Promise<Statement> {
    if (this.#catalogue.knows(text.tokens)) {
      try {
        const catalogueEdits = await this.#catalogue.edit(text.tokens);
        return this.#toStatement(await prepareInEngine(this.#catalogue, { ...text, edits: [...edits, ...catalogueEdits] }), text.tokens);
      } catch (error) {
        if ((error as PostgresError).sqlState !== UNKNOWN_TABLE) throw error;
      }
    }
    const { engine, measure, user } = this.#options;
    const all = [...edits, ...withUser(text.tokens, user)];
    return this.#toStatement(await measure(() => prepareInEngine(engine, { ...text, edits: all })), text.tokens);
  }

  #toStatement(prepared: EngineStatement, tokens: readonly Token[]): Statement {
    // asyncpg looks up each type of array that it meets, and must know that of the answer: other numbers than oids would send it round in circles.
    const isAboutTypes = readsCatalogueTable(tokens, 'pg_type');
    const toOutput = (column: ResultColumn): OutputColumn =>
      isAboutTypes && /oids$/.test(column.name) ? outputColumn(column, OIDS) : outputColumn(column);
    return {
      parameters: prepared.parameters,
      columns: prepared.columns.map(toOutput),
      run: async (values, signal) => {
        const answer = await prepared.run(values, signal);
        if (!['SELECT', 'EXPLAIN'].includes(answer.command)) {
          this.#savepoints.addChange();
          this.#catalogue.refresh();
        }
        for (const note of answer.notes ?? []) this.#options.warn(new PostgresError('successfulCompletion', note), 'NOTICE');
        return { columns: answer.columns.map(toOutput), rows: new OpenRows(answer.rows), tag: (count) => tagOf(answer, count) };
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

  async #prepareCursor(text: Omit<StatementText, 'edits'>, { name, hold }: { name: string; hold: boolean }): Promise<Statement> {
    if (!hold && this.#state === 'I') {
      throw new PostgresError('noActiveTransaction', 'DECLARE CURSOR can only be used in transaction blocks', {
        hint: 'Use begin first, or declare the cursor with hold.',
      });
    }
    const statement = await this.#prepareQuery(text);
    const run = async (values: readonly DuckDBValue[], signal: AbortSignal): Promise<Answer> => {
      this.#cursors.checkNew(name);
      this.#cursors.add(name, { answer: await statement.run(values, signal), hold, isNew: this.#state !== 'I' });
      return done('DECLARE CURSOR');
    };
    return { ...statement, columns: [], run };
  }

  /** Returns what was done. */
  async #run(command: Exclude<Command, { kind: 'engine' | 'copy' | 'declare' | 'fetch' | 'show' }>): Promise<string> {
    switch (command.kind) {
      case 'begin':
        if (this.#state !== 'I') this.#options.warn(new PostgresError('activeTransaction', 'there is already a transaction in progress'));
        this.#state = 'T';
        this.#savepoints.clear();
        return 'BEGIN';
      case 'commit':
      case 'rollback':
        return this.#endTransaction(command.kind);
      case 'savepoint':
      case 'release':
      case 'rollback to':
        if (this.#state === 'I')
          throw new PostgresError('noActiveTransaction', `${command.kind.toUpperCase()} can only be used in transaction blocks`);
        if (this.#savepoints[METHODS[command.kind]](command.name)) this.#options.warn(STAYS);
        this.#state = 'T';
        return command.kind === 'rollback to' ? 'ROLLBACK' : command.kind.toUpperCase();
      case 'set':
        await this.#set(command.name, command.value);
        return command.tag;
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

  async #endTransaction(wanted: 'commit' | 'rollback'): Promise<string> {
    const action = this.#state === 'E' ? 'rollback' : wanted;
    if (this.#state === 'I') {
      this.#options.warn(new PostgresError('noActiveTransaction', 'there is no transaction in progress'));
    }
    await this.#cursors.endTransaction(action);
    if (action === 'rollback' && this.#savepoints.hasChanges) this.#options.warn(STAYS);
    this.#savepoints.clear();
    this.#state = 'I';
    return action.toUpperCase();
  }

  async #set(name: string, value: string | undefined): Promise<void> {
    const { settings } = this.#options;
    if (name === 'all') {
      for (const each of settings.changed()) await this.#set(each, undefined);
      return;
    }
    settings.set(name, value);
  }

  async #discard(what: string): Promise<string> {
    if (what === 'all') {
      if (this.#state !== 'I') throw new PostgresError('activeTransaction', 'DISCARD ALL cannot run inside a transaction block');
      await this.#cursors.closeAll();
      this.#options.deallocate(undefined);
      await this.#set('all', undefined);
    }
    return `DISCARD ${what.toUpperCase()}`;
  }
}

/** Turns `t` and `t (a, b)` into a query. */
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
