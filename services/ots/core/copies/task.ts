/** The stored state shared by exports and imports of tables, together called *copies*. Later versions must be able to read it. */
import { tableArn } from '../describe.ts';

export type CopyKind = 'export' | 'import';

export interface CopyState {
  readonly table: { readonly id: number; readonly name: string; readonly uuid: string };
  readonly token?: string | undefined;
  /** Hash of the request. A retry with the same `token` (the client's idempotency token) must match it. */
  readonly fingerprint: string;
  /** Items and bytes read so far. */
  readonly items: number;
  readonly bytes: number;
  readonly isCancelled?: boolean;
}

/** An export or import task; mirrors `Task` of store/tasks.ts. */
export interface Copy<State extends CopyState = CopyState> {
  readonly id: string;
  readonly state: State;
  readonly createdAt: Date;
  readonly endedAt: Date | null;
  readonly failure: string | null;
}

export const copyArn = (kind: CopyKind, { id, state }: Pick<Copy, 'id' | 'state'>): string => `${tableArn(state.table.name)}/${kind}/${id}`;

export function parseCopyArn(kind: CopyKind, arn: string): { tableName: string; id: string } | undefined {
  const [, tableName, found, id] = /^arn:aws:dynamodb:[^:]*:[^:]*:table\/([\w.-]{3,255})\/(\w+)\/([\w-]+)$/.exec(arn) ?? [];
  return found === kind ? { tableName: tableName!, id: id! } : undefined;
}

export const statusOf = ({ endedAt, failure }: Copy): string => (!endedAt ? 'IN_PROGRESS' : failure === null ? 'COMPLETED' : 'FAILED');

export const describeCopy = ({ state, createdAt, endedAt, failure }: Copy) => ({
  TableArn: tableArn(state.table.name),
  TableId: state.table.uuid,
  ClientToken: state.token,
  StartTime: createdAt.getTime() / 1_000,
  EndTime: endedAt ? endedAt.getTime() / 1_000 : undefined,
  FailureMessage: failure ?? undefined,
});
