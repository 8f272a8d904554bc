import type { Listing } from '../postgres/read-tables.ts';
import type { Catalogue } from '../store/table-store.ts';

export interface CatalogueReader {
  name: string;
  may(operation: 'read' | 'write', table: string): boolean;
}

export type ListedCatalogue = Pick<Catalogue, 'list'> & { schemas: Pick<Catalogue['schemas'], 'list'> };

/** A query for a view such as `information_schema.columns`, with the tables that `reader` may read. Errors: UnknownTable. */
export async function catalogueView(catalogue: ListedCatalogue, reader: CatalogueReader, view: string): Promise<string> {
  const { catalogueViewQuery } = await import('../postgres/catalogue-rows.ts'); // imported lazily, because it loads DuckDB
  return catalogueViewQuery(view, reader.name, () => listFor(catalogue, reader));
}

async function listFor(catalogue: ListedCatalogue, reader: CatalogueReader): Promise<Listing> {
  const readable = (await catalogue.list()).filter(({ name }) => reader.may('read', name));
  const tables = readable.map((table) => ({
    ...table,
    isWritable: !table.isView && reader.may('write', table.name),
    columns: table.columns.map(({ name, type, comment = null, isRequired = false, default: value = null }) => ({
      name,
      type,
      comment,
      isRequired,
      default: value,
    })),
  }));
  const schemas = (await catalogue.schemas.list()).map(({ name, spelling, owner }) => ({ name: spelling ?? name, owner }));
  return { tables, schemas };
}
