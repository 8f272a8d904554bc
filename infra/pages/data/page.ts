import { BATCH_COLUMN } from '../../../services/fuxi/tables-contract.ts';
import type { Output } from '../../../services/lineage/contract.ts';
import { isOfConnection } from '../../../services/lineage/core/locations.ts';
import { withoutBatch } from '../../../services/lineage/versions.ts';
import type { Page, Viewer } from '../contract.ts';
import type { Content } from '../html.ts';
import { hint } from '../widgets.ts';
import { renderAbout } from './about.ts';
import { renderCatalogue, searchForm } from './catalogue.ts';
import { renderCause } from './cause.ts';
import { renderFiles, renderRoots } from './files.ts';
import { renderLineage } from './lineage.ts';
import { isDataPath, parseDataName } from './links.ts';
import { previewSql, renderVersions } from './sql.ts';

export const dataPage: Page = ({ search = '', name = isDataPath(search) ? search : undefined }): ReturnType<Page> => {
  if (name === undefined) {
    const sections = { controls: { render: async () => searchForm(search) }, tables: { render: renderCatalogue, isSlow: true as const } };
    return { title: 'Data', sections: search ? sections : { ...sections, files: { render: renderRoots } } };
  }
  const output = (): Output => parseDataName(name);
  return {
    title: name,
    sections: {
      about: { render: (viewer) => renderAbout(viewer, output().location), isSlow: true },
      cause: { render: (viewer) => renderCause(viewer, output()), isSlow: true },
      content: { render: (viewer) => renderContent(viewer, output()), isSlow: true },
      lineage: { render: (viewer) => renderLineage(viewer, output()), isSlow: true },
      versions: { render: (viewer) => renderVersions(viewer, output().location), isSlow: true },
    },
  };
};

async function renderContent(viewer: Viewer, output: Output): Promise<Content> {
  if (output.location.startsWith('/')) return await renderFiles(viewer, output.location);
  if (isOfConnection(output.location)) return hint('This data is outside the cluster. Only jobs read it, through its connection.');
  const batch = output.partition?.[BATCH_COLUMN];
  return [await previewSql(viewer, withoutBatch(output)), batch && hint(`These rows are of all appends, not only of that for ${batch}.`)];
}
