/** The result of a health check that a server, or at least its host, has answered. */
export type Health =
  /** `timeline` is that of a Postgres primary. Each promotion raises it. */
  | { kind: 'up'; timeline?: number | undefined }
  /** The server takes no new connections, but may be finishing its work on the open ones. */
  | { kind: 'closed'; reason: string }
  | { kind: 'standby' };

export interface HealthCheck {
  /** Rejects if the server cannot be asked, or when `signal` aborts. */
  run(signal: AbortSignal): Promise<Health>;
  /** Closes a connection that is kept between checks. The next check opens another. */
  close?(): void;
}

/** `primary`: only one server may have connections. `any`: all healthy servers are equal. */
export type Policy = 'primary' | 'any';
