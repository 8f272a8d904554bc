/** How the instances of an application have answered the requests of the routers. The gates of a rollout ask for it. */
import { z } from 'zod';

/** While an agent has a node `<application>.<node>` here, the routers report on that application. */
export const ANSWERS_WANTED_PATH = '/dayu/answers-wanted';
/** Each router that runs has a node here, so that a gate knows whose reports to wait for. */
export const ROUTERS_PATH = '/dayu/routers';
/** Each router has a node `<application>/<router>` here, with a list of `InstanceAnswers` as JSON. */
export const ANSWERS_PATH = '/dayu/answers';
export const ANSWERS_EVERY_MS = 500;

/** The last answers of one instance. Times count back from the report, so that no clocks are compared. */
export const instanceAnswersSchema = z.object({
  role: z.string(),
  host: z.string(),
  port: z.int(),
  pid: z.int().optional(),
  cameAgoMs: z.number(),
  /** 0 while it gets requests. */
  leftAgoMs: z.number(),
  requests: z.int(),
  /** Answers with status 500 to 599. */
  errors: z.int(),
  medianMs: z.number(),
});
export type InstanceAnswers = z.output<typeof instanceAnswersSchema>;
