/** The options of `npm run demo`. `keep` leaves the cluster running; `killNode` kills a node during the job. */
export interface DemoOptions {
  /** Files whose words are counted. If empty, the manual's text, and one node is killed and one is slow. */
  files: string[];
  keep: boolean;
  killNode: boolean;
  /** Also show the rollouts after counting `files`, and list the workflows' addresses. */
  tour: boolean;
  color: boolean;
  dir: string;
}
