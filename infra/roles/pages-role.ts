import { PAGES_ROUTE } from '../../services/base/page-links.ts';
import type { Rights, Role } from '../../services/roles/contract.ts';

export const pagesRights: Rights = (uriOf) =>
  ['pangu', 'oss', 'odps', 'fuxi', 'shennong'].map((scheme) => ({ resource: uriOf(scheme), operations: ['read'] }));

export const pagesRole = {
  name: 'pages',
  about: 'shows jobs, days and data to browsers on its own host, in a cluster without a gate',
  needs: { nuwa: true, temporal: true },
  shutdownTier: 'work',
  isOptional: true,
  rights: pagesRights,
  endpoint: {
    flag: 'pages',
    name: 'the pages',
    clients: 'browsers',
    advertised: {
      label: 'Pages',
      clusterFileKey: 'pages',
      toEntry: (address) => `http://${address}${PAGES_ROUTE}`,
      formatEntry: (url: string) => url,
    },
  },
} as const satisfies Role;
