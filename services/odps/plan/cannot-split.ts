/** Thrown if a query uses something not known to be safe to distribute. The message completes the sentence "…, because". */
export class CannotSplit extends Error {}
