import { hasCode } from '../../base/errors.ts';
import { OtsError } from '../contract.ts';
import { invalid } from '../core/errors.ts';
import { asText } from '../core/json.ts';
import { tableNameOfArn } from '../core/requests/common.ts';
import { withTags } from '../core/requests/table-settings.ts';
import { ANY_RIGHT, type Operation, tableFor } from './call.ts';
import { changeTableAsAdmin } from './tables.ts';

/** DynamoDB's TagResource. `fields` is the request; `withTags` merges its tags into a list. The caller needs the right `admin` on the table. */
export const tagResource: Operation = async (call, fields) => {
  const name = tableNameOfArn(fields);
  if (withTags([], fields).length === 0) throw invalid('Atleast one Tag needs to be provided as Input.');
  await changeTableAsAdmin(call, name, (table) => ({ ...table, tags: withTags(table.tags, fields) }));
  return {};
};

export const untagResource: Operation = async (call, fields) => {
  const [name, keys] = [tableNameOfArn(fields), new Set(fields.list('TagKeys')?.map(asText))];
  if (keys.size === 0) throw invalid('Atleast one Tag Key needs to be provided as Input.');
  await changeTableAsAdmin(call, name, (table) => ({ ...table, tags: table.tags.filter(({ Key }) => !keys.has(Key)) }));
  return {};
};

export const listTagsOfResource: Operation = async (call, fields) => {
  const table = await tableFor(call, ANY_RIGHT, tableNameOfArn(fields)).catch((error) => {
    // In this one call, DynamoDB reports a missing table as AccessDeniedException.
    throw hasCode(error, 'ResourceNotFoundException') ? new OtsError('AccessDeniedException', error.reason) : error;
  });
  return { Tags: table.tags };
};
