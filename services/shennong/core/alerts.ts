/** Parses Alertmanager's webhooks (version 4) into *anomalies*: Shennong's records of one firing of an alert each. */
import { z } from 'zod';
import type { Anomaly } from '../contract.ts';

/** Replaces characters that Postgres can't store (NUL and unpaired surrogates), so that one odd text does not make the whole request fail. */
const text = z.string().transform((given) => given.replaceAll('\0', '\ufffd').replaceAll(/\p{Surrogate}/gu, '\ufffd'));
const texts = z.record(text, text);

const alertSchema = z.object({
  status: z.enum(['firing', 'resolved']),
  labels: texts.refine((labels) => !!labels.alertname, 'has no alertname'),
  annotations: texts.default({}),
  startsAt: z.iso.datetime({ offset: true }),
  /** Year 1 while the alert is firing. */
  endsAt: z.iso.datetime({ offset: true }).optional(),
  fingerprint: text.refine((given) => given !== '', 'is empty'),
});

const webhookSchema = z.object({ version: z.literal('4'), alerts: z.array(alertSchema) });

export type ParsedAlerts = { ok: true; anomalies: Anomaly[] } | { ok: false; problem: string };

export function parseAlerts(body: unknown): ParsedAlerts {
  const parsed = webhookSchema.safeParse(body);
  if (parsed.success) return { ok: true, anomalies: parsed.data.alerts.map(anomalyOf) };
  const problem = parsed.error.issues.map(({ path, message }) => `${path.join('.') || 'body'}: ${message}`).join('; ');
  return { ok: false, problem: `this is not a webhook of Alertmanager, version 4: ${problem}` };
}

/**
 * Takes the alerts about jobs and tables as firing, so that only Prometheus ends their records. Alertmanager also resolves an alert that a paused
 * Prometheus has not renewed. That firing then goes on, and a resolved record could not follow it.
 */
export function withoutEndsOfData(anomalies: readonly Anomaly[]): Anomaly[] {
  return anomalies.map((anomaly) => {
    if (anomaly.labels.team === undefined) return anomaly;
    const { endsAtMs: _, ...unended } = anomaly;
    return { ...unended, state: 'firing' };
  });
}

const activeSchema = z.array(alertSchema.omit({ status: true }));

/** Parses Alertmanager's answer to `GET /api/v2/alerts`. */
export const parseActiveAlerts = (body: unknown): Anomaly[] =>
  activeSchema.parse(body).map((alert) => anomalyOf({ ...alert, status: 'firing' }));

function anomalyOf({ status, labels, annotations, startsAt, endsAt, fingerprint }: z.infer<typeof alertSchema>): Anomaly {
  const alert = labels.alertname!;
  return {
    fingerprint,
    startsAtMs: Date.parse(startsAt),
    ...(status === 'resolved' && endsAt ? { endsAtMs: Date.parse(endsAt) } : {}),
    state: status,
    alert,
    severity: labels.severity ?? 'none',
    ...(labels.node ? { node: labels.node } : {}),
    summary: annotations.summary ?? annotations.description ?? alert,
    labels,
    annotations,
  };
}
