/** The standard clients of a user with an access key, for each host. None repeats a request by itself. */

import assert from 'node:assert/strict';
import { appendFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { Agent } from 'node:https';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { NoSuchKey, S3 } from '@aws-sdk/client-s3';
import { type Client, WorkflowExecutionAlreadyStartedError, WorkflowFailedError, WorkflowNotFoundError } from '@temporalio/client';
import pg from 'pg';
import { lazyClient } from '../../../infra/temporal/connect.ts';
import { FEITIAN_QUEUE } from '../../../services/fuxi/contract.ts';
import { PORTS } from '../../../services/hosts/contract.ts';
import type { TestHost } from '../test-host.ts';

export const REQUEST_TIMEOUT_MS = 10_000;
export const RETRY_MS = 1_000;

export async function readObject(s3: S3, Bucket: string, Key: string): Promise<Buffer> {
  // The client's own timeout ends with the headers, and would miss a body that stalls.
  const { Body } = await s3
    .getObject({ Bucket, Key }, { abortSignal: AbortSignal.timeout(REQUEST_TIMEOUT_MS) })
    .catch((error) => (error instanceof NoSuchKey ? assert.fail(`the object ${Bucket}/${Key} is lost`) : Promise.reject(error)));
  return Buffer.from(await Body!.transformToByteArray());
}

export class Clients {
  /** The hosts that are up, as the user's load balancer would know them. */
  present: readonly TestHost[];
  readonly ca: string;
  readonly #variables: Record<string, string>;
  readonly #temporal = new Map<TestHost, Promise<Client>>();
  readonly #closed = new AbortController();
  #turn = 0;

  private constructor(hosts: readonly TestHost[], variables: Record<string, string>, ca: string) {
    this.present = hosts;
    this.#variables = variables;
    this.ca = ca;
  }

  static async create(hosts: readonly TestHost[]): Promise<Clients> {
    const { variables } = JSON.parse(await hosts[0]!.feitian('key', 'admin', '--json'));
    return new Clients(hosts, variables, await readFile(variables.AWS_CA_BUNDLE, 'utf8'));
  }

  get isClosed(): boolean {
    return this.#closed.signal.aborted;
  }

  /** Logs a failed request beside the logs of the hosts. */
  note(what: string, error: unknown): void {
    const line = `${new Date().toISOString()} ${what}: ${error} ${(error as Error).cause ?? ''}\n`;
    if (!this.isClosed) appendFileSync(join(this.present[0]!.dir, '../clients.log'), line);
  }

  s3({ address }: TestHost): S3 {
    return new S3({
      endpoint: `https://${address}:${PORTS.oss}`,
      region: this.#variables.AWS_REGION!,
      credentials: { accessKeyId: this.#variables.AWS_ACCESS_KEY_ID!, secretAccessKey: this.#variables.AWS_SECRET_ACCESS_KEY! },
      maxAttempts: 1,
      requestHandler: { httpsAgent: new Agent({ ca: this.ca }), requestTimeout: REQUEST_TIMEOUT_MS, throwOnRequestTimeout: true },
    });
  }

  async sql<Row extends object>({ address }: TestHost, statement: string): Promise<Row[]> {
    const client = new pg.Client({
      host: address,
      port: PORTS.odps,
      database: this.#variables.PGDATABASE,
      user: this.#variables.PGUSER,
      password: this.#variables.PGPASSWORD,
      ssl: { ca: this.ca, host: address },
      connectionTimeoutMillis: REQUEST_TIMEOUT_MS,
      query_timeout: REQUEST_TIMEOUT_MS,
    }).on('error', () => {}); // The query fails too.
    try {
      await client.connect();
      return (await client.query(statement)).rows;
    } finally {
      void client.end();
    }
  }

  /** Repeats `call` at the gates of the present hosts in turn, until it succeeds or finds a wrong answer. */
  async temporal<T>(call: (client: Client) => Promise<T>): Promise<T> {
    for (; ; await delay(RETRY_MS, undefined, this.#closed))
      try {
        const client = await this.#temporalAt(this.present[this.#turn++ % this.present.length]!);
        return await client.withDeadline(Date.now() + REQUEST_TIMEOUT_MS, () => call(client));
      } catch (error) {
        if (error instanceof assert.AssertionError) throw error;
        this.note('Temporal', error);
      }
  }

  /** @returns the workflow's result or its failure */
  async execute(type: string, workflowId: string, document: object): Promise<unknown> {
    await this.temporal(({ workflow }) =>
      workflow
        .start(type, { taskQueue: FEITIAN_QUEUE, workflowId, args: [document], workflowIdReusePolicy: 'REJECT_DUPLICATE' })
        .catch((error) => error instanceof WorkflowExecutionAlreadyStartedError || Promise.reject(error)),
    );
    return await this.temporal(({ workflow }) =>
      workflow.result(workflowId).catch((error) => {
        assert.ok(!(error instanceof WorkflowNotFoundError), `${workflowId} was started, and is lost`);
        return error instanceof WorkflowFailedError ? error : Promise.reject(error);
      }),
    );
  }

  /** Waits until the workflow answers its query `progress` as wanted. */
  progress<Progress>(workflowId: string, isWanted: (progress: Progress) => boolean): Promise<void> {
    return this.temporal(async ({ workflow }) => {
      if (!isWanted(await workflow.getHandle(workflowId).query<Progress>('progress'))) throw new Error(`${workflowId} is not that far`);
    });
  }

  async close(): Promise<void> {
    this.#closed.abort();
    for (const client of this.#temporal.values()) await (await client).connection.close();
  }

  #temporalAt(host: TestHost): Promise<Client> {
    const { TEMPORAL_NAMESPACE, TEMPORAL_API_KEY } = this.#variables;
    const config = { address: `${host.address}:${PORTS.gate}`, namespace: TEMPORAL_NAMESPACE!, apiKey: TEMPORAL_API_KEY! };
    if (!this.#temporal.has(host)) this.#temporal.set(host, lazyClient({ ...config, tls: { caFile: `${host.dir}/ca.pem` } }));
    return this.#temporal.get(host)!;
  }
}
