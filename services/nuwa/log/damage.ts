/**
 * Advice for when a Nuwa server's files are damaged or missing. It must not be started again under the same name, neither empty nor from a copy,
 * because it would have forgotten what it acknowledged.
 */
export const RECOVERY_ADVICE =
  'If this server belongs to a group, do not start it from an empty directory or a copy, because it would have forgotten what it acknowledged. ' +
  'Remove it with "feitian nuwa members remove", add one with a new name with "members add", and start that one in an empty directory without --nuwa-members. ' +
  'If most servers of the group are damaged, or there is only one: restore a snapshot into a new group with "feitian nuwa restore".';

/** The log is damaged. The server does not start from it, because it could serve wrong data. A person must decide what to do. */
export class LogDamage extends Error {
  override readonly name = 'LogDamage';

  /** The problem, without the advice. */
  readonly what: string;

  constructor(file: string, what: string) {
    super(`${file}: ${what}; refusing to start. ${RECOVERY_ADVICE}`);
    this.what = what;
  }
}
