const STATE_ORDER = ['running', 'failed', 'done', 'killed'];

/** The order in which people want logs: they follow a running job, and ask an ended one why it failed. Within a state, the newest is first. */
export const byRelevance = <Attempt extends { state: string; startedAtMs: number }>(a: Attempt, b: Attempt): number =>
  STATE_ORDER.indexOf(a.state) - STATE_ORDER.indexOf(b.state) || b.startedAtMs - a.startedAtMs;
