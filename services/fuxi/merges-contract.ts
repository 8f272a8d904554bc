/** A writer and the hash of its program, both without the job's parameters. */
export interface MergeTemplate {
  writer: string;
  hash: string;
}

/** What the merges into a table or partition have shown about the rows that they keep. Each merge passes it on to the next. */
export interface MergeHistory {
  /** A hash of the program of each writer's last merge. The latest comes last. */
  programs: { writer: string; hash: string; template?: MergeTemplate | undefined }[];
  /** How many rows the last merge has not replaced. */
  keptRows?: number | undefined;
  /** At most this many rows are from before a change of a program. The output is not fresh then. */
  leftoverRows?: number;
  /** It has rows that even an unchanged program would not give again, such as those of other periods. */
  hasOtherRows?: true;
}
