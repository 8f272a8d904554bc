import { quotedName } from '../../base/sql-quote.ts';
import type { Token } from '../core/sql-tokens.ts';
import { type Refuse, TokenReader } from '../core/token-reader.ts';
import { type CopyOptions, readCopyOptions } from './copy-options.ts';
import { PostgresError } from './postgres-error.ts';

/** An undefined value resets the setting to its initial value. */
export type Assignment = readonly [name: string, value: string | undefined];

/** A Postgres client's statement that the protocol server handles itself, or `engine` for all others, which go to the SQL engine. */
export type Command =
  | { readonly kind: 'engine' }
  | { readonly kind: 'begin'; readonly modes: readonly Assignment[]; readonly tag: 'BEGIN' | 'START TRANSACTION' }
  | { readonly kind: 'commit' | 'rollback'; readonly chains: boolean }
  | { readonly kind: 'savepoint' | 'release' | 'rollback to'; readonly name: string }
  | { readonly kind: 'set'; readonly assignments: readonly Assignment[]; readonly isLocal: boolean; readonly tag: 'SET' | 'RESET' }
  | { readonly kind: 'reset all' }
  | { readonly kind: 'show'; readonly name: string }
  | { readonly kind: 'discard'; readonly what: string }
  /** An undefined name means `all`. */
  | { readonly kind: 'deallocate' | 'close'; readonly name: string | undefined }
  | { readonly kind: 'declare'; readonly name: string; readonly hold: boolean; readonly query: readonly Token[] }
  | { readonly kind: 'fetch'; readonly name: string; readonly rowsMax: number; readonly moves: boolean }
  /** `query` holds the tokens of a query or, with `isTable`, of a table. */
  | { readonly kind: 'copy'; readonly query: readonly Token[]; readonly isTable: boolean; readonly options: CopyOptions }
  /** `tokenCount`: the length of the statement without its options. */
  | { readonly kind: 'copy in'; readonly tokenCount: number; readonly options: CopyOptions }
  /** A no-op here, which clients send to clean up. */
  | { readonly kind: 'nothing'; readonly tag: string };

type Parse = (reader: TokenReader) => Command;
const ENGINE: Command = { kind: 'engine' };

const PARSERS: Readonly<Record<string, Parse>> = {
  begin: (reader) => {
    if (!reader.accept('work')) reader.accept('transaction');
    return { kind: 'begin', modes: transactionModes(reader), tag: 'BEGIN' };
  },
  start: (reader) => {
    reader.expect('transaction');
    return { kind: 'begin', modes: transactionModes(reader), tag: 'START TRANSACTION' };
  },
  commit: (reader) => transactionEnd(reader, 'commit'),
  end: (reader) => transactionEnd(reader, 'commit'),
  rollback: (reader) => transactionEnd(reader, 'rollback'),
  abort: (reader) => transactionEnd(reader, 'rollback'),
  savepoint: (reader) => savepoint(reader, 'savepoint'),
  release: (reader) => savepoint(reader, 'release'),
  set: parseSet,
  reset: (reader) => {
    const name = settingName(reader);
    reader.end();
    return name === 'all' ? { kind: 'reset all' } : { kind: 'set', assignments: [[name, undefined]], isLocal: false, tag: 'RESET' };
  },
  show: parseShow,
  discard: (reader) => {
    if (!reader.sees('all', 'plans', 'sequences', 'temp', 'temporary')) reader.fail('all, plans, sequences or temp');
    return { kind: 'discard', what: reader.name() };
  },
  deallocate: (reader) => {
    reader.accept('prepare');
    return { kind: 'deallocate', name: allOrName(reader) };
  },
  close: (reader) => ({ kind: 'close', name: allOrName(reader) }),
  declare: parseDeclare,
  fetch: (reader) => parseFetch(reader, false),
  move: (reader) => parseFetch(reader, true),
  copy: parseCopy,
  unlisten: () => ({ kind: 'nothing', tag: 'UNLISTEN' }),
};

export function parseCommand(tokens: readonly Token[]): Command {
  const [first, ...rest] = tokens;
  if (first?.kind !== 'word' || !Object.hasOwn(PARSERS, first.value)) return ENGINE;
  return PARSERS[first.value]!(new TokenReader(rest, refuse));
}

const refuse: Refuse = (message, at) => {
  throw new PostgresError('syntaxError', message, at && { position: at.start + 1 });
};

function transactionEnd(reader: TokenReader, kind: 'commit' | 'rollback'): Command {
  if (!reader.accept('work')) reader.accept('transaction');
  if (kind === 'rollback' && reader.accept('to')) return savepoint(reader, 'rollback to');
  if (reader.accept('prepared')) throw new PostgresError('featureNotSupported', 'prepared transactions are not supported');
  const chains = !reader.accept('and', 'no', 'chain') && reader.accept('and', 'chain');
  reader.end();
  return { kind, chains };
}

const MODES: Readonly<Record<string, Assignment>> = {
  'isolation level serializable': ['transaction_isolation', 'serializable'],
  'isolation level repeatable read': ['transaction_isolation', 'repeatable read'],
  'isolation level read committed': ['transaction_isolation', 'read committed'],
  'isolation level read uncommitted': ['transaction_isolation', 'read uncommitted'],
  'read only': ['transaction_read_only', 'on'],
  'read write': ['transaction_read_only', 'off'],
  deferrable: ['transaction_deferrable', 'on'],
  'not deferrable': ['transaction_deferrable', 'off'],
};

function transactionModes(reader: TokenReader): Assignment[] {
  const modes: Assignment[] = [];
  while (reader.next) {
    if (modes.length > 0) reader.accept(',');
    const words = Object.keys(MODES).find((each) => reader.accept(...each.split(' ')));
    modes.push(MODES[words ?? reader.fail('an isolation level, read only or read write')]!);
  }
  return modes;
}

function savepoint(reader: TokenReader, kind: 'savepoint' | 'release' | 'rollback to'): Command {
  if (kind !== 'savepoint') reader.accept('savepoint');
  const name = reader.name();
  reader.end();
  return { kind, name };
}

function allOrName(reader: TokenReader): string | undefined {
  const name = reader.accept('all') ? undefined : reader.name();
  reader.end();
  return name;
}

function settingName(reader: TokenReader): string {
  if (reader.accept('time', 'zone')) return 'timezone';
  if (reader.accept('transaction', 'isolation', 'level')) return 'transaction_isolation';
  if (reader.accept('session', 'authorization')) return 'session_authorization';
  let name = reader.name();
  while (reader.accept('.')) name += `.${reader.name()}`;
  return name.toLowerCase();
}

function parseSet(reader: TokenReader): Command {
  const isLocal = reader.accept('local');
  const isScope = !isLocal && !['authorization', 'characteristics', '.'].includes(reader.rest[1]?.value ?? '');
  if (isScope) reader.accept('session');
  const assignments = readAssignments(reader);
  reader.end();
  return { kind: 'set', assignments, isLocal, tag: 'SET' };
}

function readAssignments(reader: TokenReader): Assignment[] {
  if (reader.accept('transaction', 'snapshot')) throw new PostgresError('featureNotSupported', "transactions can't share a snapshot");
  const isDefault = reader.accept('session', 'characteristics', 'as', 'transaction');
  if (isDefault || reader.accept('transaction')) {
    if (!reader.next) reader.fail('an isolation level, read only or read write');
    return transactionModes(reader).map(([name, value]) => [isDefault ? `default_${name}` : name, value]);
  }
  if (reader.accept('names')) return [['client_encoding', reader.take().value]];
  if (reader.accept('schema')) return [['search_path', reader.take().value]];
  const name = settingName(reader);
  if (!reader.accept('=')) reader.accept('to');
  if (reader.accept('default') || (name === 'timezone' && reader.accept('local'))) return [[name, undefined]];
  const values: string[] = [];
  do {
    const sign = reader.accept('-') ? '-' : '';
    const { value } = reader.take();
    values.push(name === 'search_path' && !/^[a-z_]\w*$|,/.test(value) ? quotedName(value) : sign + value);
  } while (reader.accept(','));
  return [[name, values.join(', ')]];
}

/** `show tables` and the like go to the engine. */
function parseShow(reader: TokenReader): Command {
  const isForEngine =
    ['tables', 'functions', 'databases', 'schemas', 'variables', 'partitions', 'versions', 'create'].includes(reader.next?.value ?? '') ||
    reader.rest.some(({ value }) => value === 'from');
  if (isForEngine || reader.accept('all', 'tables')) return ENGINE;
  const name = settingName(reader);
  reader.end();
  return { kind: 'show', name };
}

function parseDeclare(reader: TokenReader): Command {
  const name = reader.name();
  for (;;) {
    if (reader.accept('binary')) throw new PostgresError('featureNotSupported', 'binary cursors are not supported');
    if (reader.accept('scroll')) throw new PostgresError('featureNotSupported', 'cursors can only move forward');
    if (!reader.accept('no', 'scroll') && !reader.accept('insensitive') && !reader.accept('asensitive')) break;
  }
  reader.expect('cursor');
  const hold = reader.accept('with', 'hold');
  if (!hold) reader.accept('without', 'hold');
  reader.expect('for');
  if (!reader.next) reader.fail('a query');
  return { kind: 'declare', name, hold, query: reader.rest };
}

function parseFetch(reader: TokenReader, moves: boolean): Command {
  const backward = (): never => {
    throw new PostgresError('notInPrerequisiteState', 'cursors can only move forward');
  };
  let rowsMax = 1;
  if (['backward', 'prior', 'first', 'last', 'absolute', 'relative'].includes(reader.next?.value ?? '') || reader.accept('-')) backward();
  if (!reader.accept('next')) {
    const isForward = reader.accept('forward');
    if (reader.accept('all')) rowsMax = Number.POSITIVE_INFINITY;
    else if (reader.next?.kind === 'number') rowsMax = Number(reader.take().value);
    else if (isForward && reader.accept('-')) backward();
  }
  if (!reader.accept('from')) reader.accept('in');
  const name = reader.name();
  reader.end();
  return { kind: 'fetch', name, rowsMax, moves };
}

function parseCopy(reader: TokenReader): Command {
  const isTable = !reader.accept('(');
  const query: Token[] = [];
  // A query ends at its closing parenthesis, and a table at `to` or `from`.
  for (let depth = isTable ? 0 : 1; ; ) {
    if (!reader.next) return ENGINE;
    if (isTable && depth === 0 && ['to', 'from'].includes(reader.next.kind === 'word' ? reader.next.value : '')) break;
    const token = reader.take();
    if (token.kind === 'symbol' && token.value === '(') depth++;
    if (token.kind === 'symbol' && token.value === ')' && --depth === 0 && !isTable) break;
    query.push(token);
  }
  if (isTable && reader.accept('from', 'stdin')) return { kind: 'copy in', tokenCount: query.length + 3, options: readCopyOptions(reader) };
  // Any other source or destination is a file, which the engine handles.
  return reader.accept('to', 'stdout') ? { kind: 'copy', query, isTable, options: readCopyOptions(reader) } : ENGINE;
}
