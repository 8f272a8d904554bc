/** Thrown if a query can't safely be split into stages; it then runs as one task. The message is the reason, and is shown after "…, because". */
export class CannotSplit extends Error {}
