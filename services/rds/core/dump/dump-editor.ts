/**
 * Adapts the statements of a dump to an RDS database, and collects what they need. They run in the database STAGING, as a superuser of that name.
 * Its objects go to the owner afterwards, so a dump without owners works too. So do the objects of `postgres`, which apps could not use otherwise.
 */
import { ADMIN } from '../../contract.ts';
import { invalidDump } from './dump-reader.ts';
import { decoded, NAME, unquoted } from './names.ts';

export const STAGING = 'feitian_import';
export const AS_IMPORTER = `SET ROLE ${STAGING};\n`;

/** In `source`, `%` stands for an identifier. */
const pattern = (source: string): RegExp => new RegExp(source.replaceAll('%', NAME), 's');

/** What is left out, and how the user is told. */
const LEFT_OUT: readonly [RegExp, string][] = [
  [pattern('^(?:CREATE|ALTER|COMMENT ON) SUBSCRIPTION (%)'), 'These subscriptions are left out, so that they take nothing from the source'],
  [
    pattern('^(?:CREATE|ALTER|COMMENT ON) EVENT TRIGGER (%)'),
    "These event triggers are left out, because they would run the owner's code as the superuser",
  ],
  [pattern('^SET default_tablespace = (%);'), 'These tablespaces are left out, and their tables are stored with the others'],
  [pattern('^SECURITY LABEL FOR (%)'), 'The security labels of these providers are left out'],
  [pattern('^ALTER DATABASE % SET "?(default_transaction_read_only|default_tablespace)\\b'), 'These settings are left out'],
];
const NEEDLESS = pattern(
  '^(\\\\((un)?restrict|connect|encoding) |SET transaction_timeout|DROP |SELECT pg_catalog.lo_unlink|CREATE (DATABASE |SCHEMA "?public"?;)|' +
    'ALTER (DATABASE|PUBLICATION|FOREIGN DATA WRAPPER) % OWNER )',
);
/** Only a superuser may own some of these. */
const STAYS_WITH_ADMIN = pattern('^CREATE (EXTENSION|PUBLICATION|FOREIGN DATA WRAPPER) (?:IF NOT EXISTS )?(%)');
const DATABASE = pattern('^((?:ALTER|COMMENT ON|ALTER ROLE % IN|(?:GRANT|REVOKE) [A-Z, ]+ ON) DATABASE )%');
const INSERT = pattern('^INSERT INTO (%\\.%)');
const OWNER = pattern('^(ALTER .* OWNER TO )(%)(?=;\\s*$)');
const DEFAULTS_OWNER = pattern('^(ALTER DEFAULT PRIVILEGES FOR ROLE )(%)');
const SESSION_USER = pattern("^SET SESSION AUTHORIZATION (?!DEFAULT)(?:'(.+)'|(%));");
const OTHER_ROLES = [
  pattern('^(?:GRANT|REVOKE|ALTER DEFAULT PRIVILEGES) .* (?:TO|FROM) (%)(?: WITH GRANT OPTION)?;\\s*$'),
  pattern('^CREATE POLICY % ON %\\.%(?: AS \\w+)?(?: FOR \\w+)? TO (%(?:, %)*)'),
  pattern('^(?:CREATE USER MAPPING FOR|ALTER ROLE) (%)'),
];

export class DumpEditor {
  readonly extensions = new Set<string>();
  /** The roles that the dump names, and those of them that own something. */
  readonly roles = new Set<string>();
  readonly owners = new Set<string>();
  /** The statement `CREATE DATABASE`, if the dump has one. */
  creation: string | undefined;
  readonly #notes = new Map<string, Set<string>>();
  readonly #owner: string;
  #hasCreated = false;

  /** @param owner the quoted name of the role that owns the database */
  constructor(owner: string) {
    this.#owner = owner;
  }

  get notes(): string[] {
    return [...this.#notes].map(([note, names]) => `${note}: ${[...names].join(', ')}`);
  }

  /** @returns what to run in place of the statement. Errors: TransferFailed. */
  edit(statement: string): string {
    if (statement.startsWith('CREATE DATABASE ')) this.creation = statement;
    this.#hasCreated ||= statement.startsWith('CREATE ');
    // With --clean, a dump begins by dropping constraints and defaults.
    if (NEEDLESS.test(statement) || (!this.#hasCreated && /^ALTER .* DROP /s.test(statement))) return '';
    if (statement.startsWith('\\'))
      throw invalidDump(`the dump has a command of psql that pg_dump does not write: ${statement.split(/\s/)[0]}`);
    if (LEFT_OUT.some(([what, note]) => this.#note(note, what.exec(statement)?.[1]))) return '';
    this.#note('The rows of these tables are not counted, because the dump has them as inserts', INSERT.exec(statement)?.[1]);

    const [, kind, name] = STAYS_WITH_ADMIN.exec(statement) ?? [];
    if (kind === 'EXTENSION') this.extensions.add(unquoted(name!));
    else this.#note(`These publications and foreign data wrappers belong to ${ADMIN}`, name);
    if (kind) return `SET ROLE NONE;\n${statement}${AS_IMPORTER}`;

    const [, literal, identifier] = SESSION_USER.exec(statement) ?? [];
    if (literal ?? identifier) return `SET SESSION AUTHORIZATION ${this.#ownerFor(identifier ?? `"${literal}"`)};\n`;
    if (/^(RE)?SET SESSION AUTHORIZATION/.test(statement)) return statement + AS_IMPORTER;

    for (const each of OTHER_ROLES) for (const role of each.exec(statement)?.[1]?.match(new RegExp(NAME, 'g')) ?? []) this.#addRole(role);
    const withOwner = (_: string, before: string, role: string): string => before + this.#ownerFor(role);
    return statement.replace(DATABASE, `$1${STAGING}`).replace(OWNER, withOwner).replace(DEFAULTS_OWNER, withOwner);
  }

  #ownerFor(role: string): string {
    if (unquoted(role) === ADMIN) return this.#owner;
    if (this.#addRole(role)) this.owners.add(unquoted(role));
    return role;
  }

  /** @returns false for a role that every server has */
  #addRole(role: string): boolean {
    const name = unquoted(role);
    if (role === 'PUBLIC' || name === 'public' || name === ADMIN || name.startsWith('pg_')) return false;
    this.roles.add(name);
    return true;
  }

  #note(note: string, name: string | undefined): boolean {
    if (name !== undefined) this.#notes.set(note, (this.#notes.get(note) ?? new Set<string>()).add(decoded(name)));
    return name !== undefined;
  }
}
