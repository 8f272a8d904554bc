import { isDatabaseUnavailable } from '../base/database.ts';
import type { ShennongContext } from './context.ts';
import { EVENTS_DEFAULT, EVENTS_MAX, eventsLimit, ShennongError } from './contract.ts';
import { parseAlerts, withoutEndsOfData } from './core/alerts.ts';
import { HttpProblem, type HttpResponse, type Routes } from './http.ts';
import { events } from './ops/events.ts';
import { recordAlerts } from './ops/record-alerts.ts';

/** The HTTP API of Shennong, for Prometheus, Alertmanager and users. */
export function routes(context: ShennongContext): Routes {
  return {
    'GET /sd': () => ({ body: context.targets() }),
    'POST /alerts': async ({ text }) => alerts(context, await text()),
    'GET /events': ({ query }) => events(context, { limit: limitOf(query.get('limit')) }).then((body) => ({ body })),
    'GET /healthz': () => ({ body: { status: 'ok' } }),
  };
}

function limitOf(text: string | null): number {
  if (text === null) return EVENTS_DEFAULT;
  const parsed = eventsLimit.safeParse(text);
  if (!parsed.success) throw new HttpProblem(400, `limit must be a whole number from 1 to ${EVENTS_MAX}`);
  return parsed.data;
}

/** Handles Alertmanager's webhook. Alertmanager retries 5xx but not 4xx, so an unreachable Postgres gives 503, and an invalid body 400. */
async function alerts(context: ShennongContext, text: string): Promise<HttpResponse> {
  const parsed = parseAlerts(jsonOf(text));
  if (!parsed.ok) throw new HttpProblem(400, new ShennongError('BadAlerts', parsed.problem).message);
  const anomalies = context.asksPrometheus ? withoutEndsOfData(parsed.anomalies) : parsed.anomalies;
  try {
    const changed = await recordAlerts(context, anomalies);
    return { body: { received: parsed.anomalies.length, changed: changed.length } };
  } catch (error) {
    if (isDatabaseUnavailable(error)) throw new HttpProblem(503, 'Postgres is not reachable: try again later');
    throw error;
  }
}

function jsonOf(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (error) {
    throw new HttpProblem(400, new ShennongError('BadAlerts', `the body is not JSON: ${(error as Error).message}`).message);
  }
}
