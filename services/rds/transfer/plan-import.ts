import { quotedName } from '../../base/sql-quote.ts';
import { formatBytes } from '../../base/units.ts';
import { RdsError } from '../contract.ts';
import { DumpEditor } from '../core/dump/dump-editor.ts';
import { DumpReader } from '../core/dump/dump-reader.ts';
import { localeOfDump } from '../core/dump/locale-of-dump.ts';
import { neededRoles, type Role } from '../core/dump/roles.ts';
import { withSql } from '../keeper/connect.ts';
import { ownerRole } from '../keeper/owner.ts';
import type { DumpSource } from '../transfer-contract.ts';
import { describeServer, readDump, type SourceServer } from './open-dump.ts';
import { assertEmpty } from './staging.ts';
import type { Transfer } from './tool.ts';

export interface ImportPlan {
  owner: string;
  icuLocale: string | undefined;
  extensions: string[];
  roles: Role[];
  /** The roles whose privileges the owner gets: those that own something in the dump, and its own groups in the source. */
  inherited: ReadonlySet<string>;
  /** What does not move, or changes. */
  notes: string[];
}

/** The rest of the disk limit is for WAL. */
const DISK_SHARE_MAX = 0.8;

/** Reads the source's definitions, and changes nothing. Errors: TransferFailed. */
export async function planImport(transfer: Transfer, source: DumpSource): Promise<ImportPlan> {
  const { socket, database } = transfer;
  await assertEmpty(socket, database.name);
  const server = 'sealedUrl' in source ? await describeServer(transfer, source.sealedUrl) : undefined;
  if (server) assertFits(server, database);
  const owner = (await withSql(socket, ownerRole)) ?? database.name;
  const editor = new DumpEditor(quotedName(owner));
  for await (const { kind, text } of readDump(transfer, source, new DumpReader(), ['--section=pre-data', '--section=post-data']))
    if (kind === 'statement') editor.edit(text);
  const { icu, notes } = localeOfDump(editor.creation, database.locale);
  const named = neededRoles(editor.roles, server?.roles ?? []).filter(({ name }) => !name.startsWith('feitian_'));
  const users = named.filter(({ name }) => name !== owner && Object.hasOwn(database.users, name));
  const roles = named.filter((role) => role.name !== owner && !users.includes(role));
  const groups = named.find(({ name }) => name === owner)?.memberOf.map(({ name }) => name) ?? [];
  const note = (text: string, named: readonly Role[]): string[] =>
    named.length > 0 ? [`${text}: ${named.map(({ name }) => name).join(', ')}`] : [];
  notes.push(
    ...editor.notes,
    ...note('These roles are users here already, and keep their access and memberships', users),
    ...note(`These roles move without ${server ? 'their passwords' : 'login, passwords and memberships, which a file lacks'}`, roles),
    ...note(
      'These roles lose their own settings and their rights on the whole server',
      roles.filter(({ hasMore }) => hasMore),
    ),
  );
  return { owner, icuLocale: icu, extensions: [...editor.extensions], roles, inherited: new Set([...editor.owners, ...groups]), notes };
}

function assertFits(server: SourceServer, { name, version, diskBytes }: Transfer['database']): void {
  if (server.version > version)
    throw new RdsError(
      'TransferFailed',
      `the source has Postgres ${server.version}, and ${name} only ${version}. First run: feitian rds upgrade ${name} --version ${server.version}`,
    );
  if (server.bytes > DISK_SHARE_MAX * diskBytes)
    throw new RdsError(
      'TransferFailed',
      `the source has ${formatBytes(server.bytes)}, and the disk limit is ${formatBytes(diskBytes)}. First run: feitian rds set ${name} --disk ${Math.ceil(server.bytes / 2 ** 29)}GiB`,
    );
}
