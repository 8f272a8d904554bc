import { pageUrl } from '../../../services/base/page-links.ts';
import { BATCH_COLUMN } from '../../../services/fuxi/tables-contract.ts';
import { isOfConnection } from '../../../services/lineage/core/locations.ts';
import { withoutBatch } from '../../../services/lineage/versions.ts';
import type { Page, Query, Viewer } from '../contract.ts';
import { type Content, html } from '../html.ts';
import { heading, hint, inRow } from '../widgets.ts';
import { renderFiles, renderRoots } from './files.ts';
import { renderLineage } from './lineage.ts';
import { dataLink, parseDataName } from './links.ts';
import { ask, previewSql, renderVersions } from './sql.ts';

export const dataPage: Page = ({ name }): ReturnType<Page> =>
  name === undefined
    ? { title: 'Data', sections: { files: { render: renderStart }, tables: { render: renderTables, isSlow: true } } }
    : {
        title: name,
        sections: {
          content: { render: renderContent, isSlow: true },
          lineage: { render: (viewer) => renderLineage(viewer, parseDataName(name)), isSlow: true },
          versions: { render: (viewer) => renderVersions(viewer, parseDataName(name).location), isSlow: true },
        },
      };

const renderStart = async (viewer: Viewer): Promise<Content> => [
  html`<form action="${pageUrl('data')}"><input name="name" required aria-label="Path or table" placeholder="/a/path, oss://bucket/prefix or a table"><button>Open</button></form>`,
  await renderRoots(viewer),
];

async function renderTables(viewer: Viewer): Promise<Content> {
  const { rows } = await ask(viewer, 'show tables');
  const names = rows.map(([name]) => `${name}`).filter((name) => !name.startsWith('ots.'));
  return [
    heading('SQL tables'),
    names.length > 0
      ? inRow(names.map((name) => dataLink(name)))
      : hint('There is no table yet. A task makes one with ', html`<code>output: { table: totals }</code>`),
  ];
}

async function renderContent(viewer: Viewer, { name }: Query): Promise<Content> {
  const output = parseDataName(name!);
  if (output.location.startsWith('/')) return await renderFiles(viewer, output.location);
  if (isOfConnection(output.location)) return hint('This data is outside the cluster. Only jobs read it, through its connection.');
  const batch = output.partition?.[BATCH_COLUMN];
  return [await previewSql(viewer, withoutBatch(output)), batch && hint(`These rows are of all appends, not only of that for ${batch}.`)];
}
