import type { z } from 'zod';
import type { Logger } from '../../base/log.ts';
import type { ServiceClient } from '../../kuafu/contract.ts';
import { ChunkError, type ChunkServerContract } from '../chunk-contract.ts';
import type { ChunkStore } from './chunk-store.ts';
import type { Draining } from './draining.ts';
import type { OpenLogChunks } from './log/logs.ts';
import type { ChunkPermission } from './permission.ts';
import type { RandomStore } from './random/random-store.ts';

/** What this chunk server publishes about itself in its Nuwa registration, such as its free space. */
export type Attributes = Record<string, number | boolean | string>;

/** Shared by all operations of a chunk server. `store` holds ordinary and log chunks, `random` those of random-access files. */
export interface ChunkServerContext {
  readonly node: string;
  readonly store: ChunkStore;
  readonly logs: OpenLogChunks;
  readonly random: RandomStore;
  readonly draining: Draining;
  /** Absent if callers are not authenticated. */
  readonly permission?: ChunkPermission;
  /** Updates this server's registration. */
  announce(attributes: Attributes): Promise<void>;
  chunkServerAt(address: string): ServiceClient<ChunkServerContract>;
  readonly log: Logger;
}

export function checkNode(context: ChunkServerContext, request: { node: string }): void {
  if (request.node !== context.node)
    throw new ChunkError('WrongNode', `this is the chunk server of ${context.node}, not of ${request.node}`);
}

type Methods = ChunkServerContract['methods'];
export type Request<Name extends keyof Methods> = z.output<Methods[Name]['request']>;
