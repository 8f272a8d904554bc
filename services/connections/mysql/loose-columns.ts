import { ignoreCodes } from '../../base/errors.ts';
import { backquoted, tableSql } from '../core/database-names.ts';
import type { LooseColumn } from '../keys-contract.ts';
import type { Dependency } from './dependencies.ts';
import type { MysqlLink } from './link.ts';

/** Asks the collations of the unique indexes what they ignore. Over several tables, a column may not be unique. */
export async function findLooseColumns(link: MysqlLink, dependencies: readonly Dependency[]): Promise<LooseColumn[]> {
  const tables = dependencies.filter(({ kind }) => kind === 'table');
  if (tables.length !== 1) return [];
  const show = async (what: string) =>
    (await link.query(`show ${what} from ${tableSql(tables[0]!, backquoted)}`).catch(ignoreCodes('Refused'))) ?? [];
  const parts = (await show('index')).filter(({ Non_unique }) => Non_unique === '0');
  const columns = await show('full columns');
  const found: LooseColumn[] = [];
  for (const part of parts) {
    const collation = columns.find(({ Field }) => Field === part.Column_name)?.Collation;
    if (!collation) continue;
    const text = (value: string): string =>
      `convert('${value}' using ${backquoted(collation.split('_')[0]!)}) collate ${backquoted(collation)}`;
    // In Turkish, I is not the capital of i.
    const [same] = await link.query(`select ${text('i')} = ${text('I')} as by_case, ${text('i')} = ${text('i ')} as by_padding`);
    const [ignoresCase, ignoresPadding] = [same!.by_case === '1', same!.by_padding === '1'];
    const uniqueWith = parts.filter((each) => each !== part && each.Key_name === part.Key_name).map(({ Column_name }) => Column_name ?? '');
    if (ignoresCase || ignoresPadding)
      found.push({ name: part.Column_name!, ignoresCase, ignoresPadding, uniqueWith, isPrimary: part.Key_name === 'PRIMARY' });
  }
  return found;
}
