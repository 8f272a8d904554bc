import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Counter, Histogram } from 'prom-client';

/** The request metrics of an HTTP endpoint. */
export interface RequestMetrics {
  readonly requests: Counter<'action' | 'status'>;
  readonly requestSeconds: Histogram<'action'>;
  readonly receivedBytes: Counter;
  readonly sentBytes: Counter;
}

/** Labels of a request in flight. The handler sets `action`, such as `s3:GetObject`, once it has parsed the request. */
export interface RequestLabels {
  action?: string | undefined;
}

/** Label value for requests without a known action. */
const OTHER = 'other';

/** Counts and times HTTP requests. Call the returned function at the start of each request. */
export function measureRequests(metrics: RequestMetrics): (message: IncomingMessage, response: ServerResponse) => RequestLabels {
  // Initialize the series to 0, so that Prometheus sees the first failure as an increase.
  metrics.requests.inc({ action: OTHER, status: '5xx' }, 0);
  /** Bytes of each connection that were counted already. */
  const counted = new WeakMap<Socket, { read: number; written: number }>();
  return ({ socket }, response) => {
    const startedMs = performance.now();
    const labels: RequestLabels = {};
    response.once('close', () => {
      // Strip the service prefix, which is already in the metric's name.
      const action = labels.action?.replace(/^\w+:/, '') ?? OTHER;
      metrics.requests.inc({ action, status: statusClass(response.writableFinished ? response.statusCode : undefined) });
      metrics.requestSeconds.observe({ action }, (performance.now() - startedMs) / 1_000);
      const { read, written } = counted.get(socket) ?? { read: 0, written: 0 };
      metrics.receivedBytes.inc(socket.bytesRead - read);
      metrics.sentBytes.inc(socket.bytesWritten - written);
      counted.set(socket, { read: socket.bytesRead, written: socket.bytesWritten });
    });
    return labels;
  };
}

/** The status label: `2xx` and so on, or `cut` if the client got no complete response. */
export const statusClass = (status: number | undefined): string => (status === undefined ? 'cut' : `${Math.floor(status / 100)}xx`);
