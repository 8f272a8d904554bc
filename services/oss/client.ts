/** What other modules use of OSS, besides its calls. */
export { publishedEtag } from './files/published-etag.ts';
