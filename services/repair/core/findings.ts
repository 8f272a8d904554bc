/** A reason why an output or a period is not known to be up to date. */
export interface Finding {
  state: 'stale' | 'unknown';
  reason: string;
  isInherited?: boolean;
  /** The task whose output it is about, if the document tells. */
  task?: string;
}
export const stale = (reason: string): Finding => ({ state: 'stale', reason });
export const unknown = (reason: string): Finding => ({ state: 'unknown', reason });
