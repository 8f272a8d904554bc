/**
 * Routers' reports on the responses ("answers") of an application's instances: errors and latency. After each wave of a rollout, the gate (the check
 * of the new instances) requests and reads them through Nuwa.
 */
import { z } from 'zod';

/** While an agent has a Nuwa node `<application>.<node>` here, the routers report on that application. */
export const ANSWERS_WANTED_PATH = '/dayu/answers-wanted';
/** Each running router has a Nuwa node here, so that a gate knows whose reports to wait for. */
export const ROUTERS_PATH = '/dayu/routers';
/** Each router has a Nuwa node `<application>/<router>` here, with a list of `InstanceAnswers` as JSON. */
export const ANSWERS_PATH = '/dayu/answers';
export const ANSWERS_EVERY_MS = 500;

/** Statistics of one instance's recent responses. Times are relative to the report, so that no clocks are compared. */
export const instanceAnswersSchema = z.object({
  role: z.string(),
  host: z.string(),
  port: z.int(),
  pid: z.int().optional(),
  cameAgoMs: z.number(),
  /** Time since the instance left the service registry; 0 while it still gets requests. `cameAgoMs`: time since it registered. */
  leftAgoMs: z.number(),
  requests: z.int(),
  /** Responses with status 500 to 599. */
  errors: z.int(),
  medianMs: z.number(),
});
export type InstanceAnswers = z.output<typeof instanceAnswersSchema>;
