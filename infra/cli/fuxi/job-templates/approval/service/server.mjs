import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';

// The prices are part of the release. If they can't be read, the rollout fails and the earlier release stays.
const lines = readFileSync('prices.jsonl', 'utf8').trim().split('\n');
const body = JSON.stringify(lines.map((line) => JSON.parse(line)));

const server = createServer((_, response) => response.setHeader('content-type', 'application/json').end(`${body}\n`));
server.listen(Number(process.env.PORT));
process.once('SIGTERM', () => server.close());
