import { describe } from 'vitest';
import { Harness } from './harness.ts';
import { typeTests } from './types.suite.ts';

const h = new Harness('mysql');

describe('types', () => typeTests(h));
