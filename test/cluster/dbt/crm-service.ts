/** An HTTP service on localhost with a log of events and with customers that change, and a dlt program that loads both. */

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Random } from '../../../services/base/random.ts';

/** After the first page of events, after the first file is in the database, between the two loads, and after both. */
export const KILL_POINTS = ['extract', 'load', 'between', 'end'] as const;
export type KillPoint = (typeof KILL_POINTS)[number];

const PAGE_ROWS = 3;

export const LOAD_PROGRAM = `import json, os, urllib.request
import dlt
from dlt.common.runtime.collector import NullCollector

opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))

def get(path):
    with opener.open(os.environ["CRM_URL"] + path) as response:
        return json.load(response)

def reach(point):
    get(f"/reach?point={point}&pid={os.getpid()}")

def pages(name, since):
    offset = 0
    while rows := get(f"/{name}?since={since}&offset={offset}"):
        yield rows
        offset += len(rows)
        reach("extract")

class Progress(NullCollector):
    def update(self, name, inc=1, *args, **kwargs):
        if name == "Jobs" and inc > 0:
            reach("load")

@dlt.resource(write_disposition="append", primary_key="id")
def events(at=dlt.sources.incremental("at", initial_value=0)):
    yield from pages("events", at.start_value)

@dlt.resource(write_disposition="merge", primary_key="id")
def customers(at=dlt.sources.incremental("at", initial_value=0)):
    yield from pages("customers", at.start_value)

pipeline = dlt.pipeline("sync", destination="duckdb", dataset_name="crm", progress=Progress())
pipeline.run(events())
reach("between")
pipeline.run(customers())
reach("end")
`;

export interface Records {
  events: { id: number; at: number; amount: number }[];
  customers: { id: number; at: number; name: string; tags: string[]; tier?: number }[];
}

export class CrmService {
  readonly records: Records = { events: [], customers: [] };
  /** The cursor of the last request for each list. */
  readonly cursors: Partial<Record<keyof Records, number>> = {};
  /** The program that reaches this point is killed, once. */
  killPoint: KillPoint | undefined;
  hasTiers = false;
  readonly #random: Random;
  readonly #server = createServer((request, response) => response.end(JSON.stringify(this.#answer(new URL(request.url!, this.url)))));
  #now = 1;

  constructor(random: Random) {
    this.#random = random;
  }

  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  async start(): Promise<void> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
  }

  async stop(): Promise<void> {
    this.#server.closeAllConnections();
    await once(this.#server.close(), 'close');
  }

  /** A new event may have the time of the last one, so only the keys in dlt's state tell whether it was loaded. */
  change(): void {
    const random = this.#random;
    const { events, customers } = this.records;
    for (let left = 2 + random.int(6); left > 0; left--) {
      events.push({ id: events.length + 1, at: this.#now, amount: random.int(1_000) });
      if (left > 1) this.#now += random.int(2);
    }
    const at = Math.max(0, ...customers.map((customer) => customer.at)) + 1;
    for (const index of [random.int(customers.length), random.int(customers.length), customers.length]) {
      const tags = Array.from({ length: random.int(3) + (index === customers.length ? 1 : 0) }, () => `tag ${random.int(5)}`);
      customers[index] = { id: index + 1, at, name: `name ${random.int(1_000)}`, tags, ...(this.hasTiers && { tier: random.int(3) }) };
    }
  }

  #answer({ pathname, searchParams }: URL): unknown[] {
    if (pathname === '/reach') {
      if (searchParams.get('point') !== this.killPoint) return [];
      this.killPoint = undefined;
      process.kill(Number(searchParams.get('pid')), 'SIGKILL');
      return [];
    }
    const list = pathname === '/events' ? 'events' : 'customers';
    const since = Number(searchParams.get('since'));
    const offset = Number(searchParams.get('offset'));
    this.cursors[list] = since;
    return this.records[list].filter(({ at }) => at >= since).slice(offset, offset + PAGE_ROWS);
  }
}
