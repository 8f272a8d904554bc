import { afterAll, beforeAll } from 'vitest';
import { describeTransport } from '../transport.suite.ts';
import { Hosts } from './hosts.ts';

const machines = new Hosts(2);
const [here, there] = machines.all as [Hosts['all'][0], Hosts['all'][0]];
beforeAll(() => machines.start().then(() => {}));
afterAll(() => machines.close());

describeTransport('two proxies', () => `tcp://${there.host}:0`, undefined, here.proxy);
