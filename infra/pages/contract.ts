import type { Client } from '@temporalio/client';
import type { Capability } from '../../services/zhongkui/contract.ts';
import type { ClusterConnection } from '../connect/cluster.ts';
import type { Content } from './html.ts';

/** Clients that can read what the person who views a page may read, and nothing else. */
export interface Viewer extends ClusterConnection {
  client: Client;
  rights: readonly Capability[];
  /** Aborts when the browser goes away. */
  signal: AbortSignal;
}

/** The parameters of an address, without the empty ones. */
export type Query = Readonly<Record<string, string | undefined>>;

export type Render = (viewer: Viewer, query: Query) => Promise<Content>;

export interface Section {
  /** A section without content is hidden. */
  render: Render;
  /** The page is sent without waiting for it. */
  isSlow?: true;
  /** Only other sections load it, with `pending`. */
  isNested?: true;
}

export type Page = (query: Query) => { title: string; sections: Record<string, Section> };
