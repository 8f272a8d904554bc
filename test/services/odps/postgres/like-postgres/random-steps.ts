import type { Random } from '../../../../../services/base/random.ts';
import type { Native, Step } from './drivers.ts';
import { INVALID, pick, spell, VALUES } from './random-values.ts';

const TYPES = Object.keys(VALUES);
const COLUMNS = TYPES.map((type, i) => ({ name: `c${i}`, type }));
const step = (client: number, sql: string, values: Native[] = []): Step => ({ client, sql, values });

/** Values of all types are written, searched for and read back. Some statements must fail. */
export function* valueSteps(random: Random, table: string, rounds: number): Generator<Step> {
  yield step(0, `create table ${table} (id integer not null, ${COLUMNS.map(({ name, type }) => `${name} ${type}`).join(', ')})`);
  for (let round = 0; round < rounds; round++) {
    const client = random.int(2);
    const rows = Array.from({ length: 1 + random.int(3) }, () =>
      COLUMNS.map(({ type }) => (random.int(8) === 0 ? null : VALUES[type]!(random))),
    );
    const written = (write: (spelled: (value: (typeof rows)[0][0]) => string) => string): Step => {
      const values: Native[] = [];
      return step(
        client,
        write((value) => (value ? spell(random, value, values) : 'null')),
        values,
      );
    };
    const first = 10 * round;
    const isInTransaction = random.int(2) === 0;
    if (isInTransaction) yield step(client, 'begin');
    yield written(
      (spelled) => `insert into ${table} values ${rows.map((row, i) => `(${first + i}, ${row.map(spelled).join(', ')})`).join(', ')}`,
    );
    // Postgres compares only arrays of the same type, and drivers choose the narrowest.
    const searched = COLUMNS.flatMap(({ name, type }, i) => (rows[0]![i] && !type.endsWith('[]') ? [{ name, value: rows[0]![i] }] : []));
    yield written(
      (spelled) =>
        `select id, ${searched.map(({ name, value }) => `${name} = ${spelled(value)} as ${name}`).join(', ')} from ${table} order by id`,
    );
    const changed = COLUMNS.filter(() => random.int(3) === 0).map(({ name, type }) => ({ name, value: VALUES[type]!(random) }));
    yield written(
      (spelled) =>
        `update ${table} set ${['id = id', ...changed.map(({ name, value }) => `${name} = ${spelled(value)}`)].join(', ')} where id = ${random.int(round + 1) * 10}`,
    );
    if (isInTransaction) yield step(client, 'commit');
    const wrong = pick(random, Object.keys(INVALID));
    const invalid = `(id, c${TYPES.indexOf(wrong)}) values (-1, null), (-2, '${pick(random, INVALID[wrong]!)}')`;
    yield step(
      client,
      `insert into ${table} ${random.int(6) > 0 ? invalid : pick(random, ['(id) values (null)', '(c0) values (1)', '(no) values (1)'])}`,
    );
    yield step(1 - client, `select * from ${table} order by id`);
    const { name, value } = pick(random, searched);
    yield written((spelled) => `delete from ${table} where ${name} = ${spelled(value)}`);
  }
}

interface ClientState {
  isOpen: boolean;
  hasSavepoint: boolean;
  /** The shared tables that its transaction has changed. */
  written: Set<string>;
  /** Those that the other client has changed since its snapshot. */
  stale: Set<string>;
}

/**
 * Two clients interleave transactions over two shared tables, and each defines and drops a table of its own. They never write to one table at the same time, because
 * Postgres would make one of them wait for a lock.
 */
export function* transactionSteps(random: Random, prefix: string, count: number): Generator<Step> {
  const shared = [`${prefix}_a`, `${prefix}_b`];
  for (const table of shared)
    yield step(0, `create table ${table} (id integer, n integer); insert into ${table} values (1, 10), (2, 20), (3, 30)`);
  const idle = (): ClientState => ({ isOpen: false, hasSavepoint: false, written: new Set(), stale: new Set() });
  const clients = [idle(), idle()];
  for (let i = 0; i < count; i++) {
    const client = random.int(2);
    const [own, other] = [clients[client]!, clients[1 - client]!];
    const table = pick(random, shared);
    const choice = random.int(20);
    if (!own.isOpen && choice < 8) {
      own.isOpen = true;
      // Postgres takes the snapshot at the first query.
      yield step(client, `begin isolation level repeatable read${random.int(6) === 0 ? ' read only' : ''}; select count(*) from ${table}`);
    } else if (own.isOpen && choice < 4) {
      yield step(client, pick(random, ['commit', 'commit', 'rollback']));
      if (other.isOpen) for (const each of own.written) other.stale.add(each);
      clients[client] = idle();
    } else if (own.isOpen && choice < 6) {
      yield step(client, own.hasSavepoint ? pick(random, ['rollback to s', 'rollback to s', 'release s']) : 'savepoint s');
      own.hasSavepoint = true;
    } else if (choice >= 8 && choice < 11) yield step(client, definition(random, `${prefix}_own${client}`, table));
    else if (choice >= 14 && !other.written.has(table) && !own.stale.has(table)) {
      yield rowChange(random, client, table, shared);
      if (own.isOpen) own.written.add(table);
      else if (other.isOpen) other.stale.add(table);
    } else yield step(client, `select * from ${table} order by id, n`);
  }
  for (const client of [0, 1]) yield step(client, 'commit');
  yield* conflict(random.int(2), pick(random, shared));
  for (const table of [...shared, `${prefix}_own0`, `${prefix}_own1`]) yield step(0, `select * from ${table} order by 1, 2`);
}

/** The transaction loses against a change after its snapshot. Its last statement and its commit are one step, because either may report that. */
function* conflict(client: number, table: string): Generator<Step> {
  yield step(client, `insert into ${table} values (9, 0)`);
  yield step(client, `begin isolation level repeatable read; select count(*) from ${table}`);
  yield step(1 - client, `update ${table} set n = n + 1 where id = 9`);
  yield step(client, `update ${table} set n = n + 10 where id = 9; commit`);
  yield step(client, 'rollback');
}

function rowChange(random: Random, client: number, table: string, shared: readonly string[]): Step {
  const id = random.int(5);
  if (random.int(4) === 0)
    return step(client, `insert into ${table} values ($1, ${random.int(100)})`, [{ kind: 'integer', text: String(id) }]);
  const changes = [
    `update ${table} set n = n + 1 where id >= ${id}`,
    `update ${table} set n = n + 1 where id <= ${id}`,
    `delete from ${table} where id = ${id}`,
    `insert into ${table} select id + 1, n from ${pick(random, shared)} where id = ${id}`,
    // One text is one transaction, also without begin.
    `delete from ${table}; insert into ${table} values (${id}, ${pick(random, ['7', "'seven'"])})`,
  ];
  return step(client, pick(random, changes));
}

/** Many of these fail, as the table exists or not. */
const definition = (random: Random, table: string, source: string): string =>
  pick(random, [
    `create table if not exists ${table} (id integer, n integer); insert into ${table} (id, n) values (${random.int(9)}, 0)`,
    `drop table if exists ${table}; create table ${table} as select * from ${source}; select count(*) from ${table}`,
    `drop table if exists ${table}`,
    `alter table ${table} add note text`,
    `truncate ${table}`,
    `select * from ${table} order by 1, 2`,
  ]);
