/** Applies command-line values to a job document: `--set`, `--date` and the submitting user. */
import { type Command, InvalidArgumentError } from 'commander';
import type { Fields } from '../../../services/fuxi/core/job-dates.ts';
import type { ClusterInfo } from '../../cluster/cluster-file.ts';
import { commandIdentity } from '../../connect/identity.ts';
import { UsageError } from '../../terminal/action.ts';
import { userName } from '../shared/user-name.ts';

export type { Fields };

export interface ValueOptions {
  set?: Record<string, string>;
  date?: string;
  timezone?: string;
}

export const withSetOption = <Verb extends Command>(command: Verb): Verb =>
  command.option('--set <name=value>', 'the value of a parameter; can be repeated', parameter);

function parameter(text: string, before: Record<string, string> = {}): Record<string, string> {
  const [, name, value] = /^([^=]+)=(.*)$/s.exec(text) ?? [];
  if (name === undefined) throw new InvalidArgumentError('not like region=eu.');
  return { ...before, [name]: value! };
}

/** Errors: UsageError for a parameter that the document does not know, since that is likely a typing mistake. */
export function withValues(document: Fields, { set, date, timezone }: ValueOptions): Fields {
  const known = (document.parameters ?? {}) as Fields;
  const unknown = Object.keys(set ?? {}).find((name) => !Object.hasOwn(known, name) && !JSON.stringify(document).includes(`{${name}}`));
  if (unknown !== undefined) {
    const others = Object.keys(known).length > 0 ? `, only ${Object.keys(known).join(', ')}` : '';
    throw new UsageError(`--set ${unknown}: the document has no such parameter${others}; name it in "parameters"`);
  }
  return {
    ...document,
    ...(set ? { parameters: { ...known, ...set } } : {}),
    ...(date === undefined ? {} : { date }),
    ...(timezone === undefined ? {} : { timezone }),
  };
}

/** Strips the prefix of a Zhongkui identity: `user/alice` becomes `alice`. */
export const userOfKey = (name: string): string => name.replace(/^user\//, '');

/** Sets `user` unless the document has one. A local cluster's users share its admin key, so that key names the user only for a signed job. */
export async function withUser(document: Fields, cluster: ClusterInfo, isSigned: boolean): Promise<Fields> {
  const identity = isSigned || process.env.FEITIAN_IDENTITY ? await commandIdentity(cluster) : undefined;
  return { user: identity ? userOfKey(identity.name) : userName(), ...document };
}
