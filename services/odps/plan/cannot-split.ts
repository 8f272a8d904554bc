/** Thrown if a query uses something not known to be safe to split into stages; it then runs as one task. The message follows "…, because". */
export class CannotSplit extends Error {}
