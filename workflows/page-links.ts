import { type PageName, type PageQuery, pageUrl } from '../services/base/page-links.ts';

/** The worker defines this (infra/workflow-bundle.ts). It can differ in a replay, so it may only be used for what the Web UI shows. */
declare const FEITIAN_PAGES_URL: string | undefined;

/** Undefined if the cluster has no pages. */
export const pageUrlOf = (page: PageName, query: PageQuery): string | undefined =>
  typeof FEITIAN_PAGES_URL === 'string' ? pageUrl(page, query, FEITIAN_PAGES_URL) : undefined;
