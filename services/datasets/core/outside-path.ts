/** The paths of objects in the bucket of a connection: `s3://<connection>@<quota group>/<key>`. The group is that of the job. */
export interface OutsideObject {
  group: string;
  connection: string;
  key: string;
}

export const isOutsidePath = (path: string): boolean => path.startsWith('s3://');

export const outsidePath = ({ group, connection, key }: OutsideObject): string => `s3://${connection}@${encodeURIComponent(group)}/${key}`;

/** Also parses the `database://` paths of lineage. */
export function parseOutsidePath(path: string): OutsideObject {
  const [, connection = '', group = '', key = ''] = /^\w+:\/\/([^@/]*)@([^/]*)\/?(.*)$/s.exec(path) ?? [];
  return { group: decodeURIComponent(group), connection, key };
}
