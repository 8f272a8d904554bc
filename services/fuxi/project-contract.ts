/**
 * A project that was sent with a job. Its *manifest* lists its files, and each content is a file beside the manifest, named for its SHA-256. So an
 * edit uploads one file and a new manifest. A manifest is written after its contents, and these are kept for as long as it is.
 */
import { z } from 'zod';

export const MANIFEST_ENDING = '.project.json';
export const CONTENT_ENDING = '.content';

/** Each container gets a copy of the project, which takes a few seconds at these limits. */
export const PROJECT_FILES_MAX = 10_000;
export const PROJECT_BYTES_MAX = 512 * 2 ** 20;

const pathSchema = z.string().regex(/^(?!(.*\/)?\.\.?(\/|$))[^/\0]+(\/[^/\0]+)*$/s);

const projectFileSchema = z.object({
  path: pathSchema,
  sha256: z.string().regex(/^[0-9a-f]{64}$/),
  bytes: z.int().min(0),
  isExecutable: z.literal(true).optional(),
  /** The symbolic link that the file is, or that a directory above it is. Both paths start at the project. An older node keeps the copy. */
  link: z.object({ path: pathSchema, target: pathSchema }).optional(),
  /** A program that has read the file may use FEITIAN_HOUR. */
  mentionsHour: z.literal(true).optional(),
  /** Its size may matter to a program that never opens it. */
  isData: z.literal(true).optional(),
  /** A program that has read the file may compare modification times. */
  comparesTimes: z.literal(true).optional(),
});

export const manifestSchema = z.object({
  format: z.literal(1),
  files: z.array(projectFileSchema),
  /** If the project is a workspace, the directory of the member that has the document. */
  member: z.string().optional(),
  /** The files and directories in groups with equal modification times, the oldest first (core/reuse/file-order.ts). */
  order: z.array(z.array(pathSchema)).optional(),
  /**
   * Set if the document has no `project`. Such a job also gets the node's program directories, and only the libraries of these languages, since its
   * directory may belong to a larger project. `needsInterpreter`: its commands get the project's Python, although they import none of its libraries.
   */
  implied: z.object({ languages: z.array(z.enum(['python', 'node'])), needsInterpreter: z.literal(true).optional() }).optional(),
});

export type ProjectFile = z.output<typeof projectFileSchema>;
export type ProjectLink = NonNullable<ProjectFile['link']>;
export type Manifest = z.output<typeof manifestSchema>;

export const isManifest = (path: string | undefined): path is string => path?.endsWith(MANIFEST_ENDING) === true;

export const contentPath = (manifestPath: string, { sha256 }: Pick<ProjectFile, 'sha256'>): string =>
  `${manifestPath.slice(0, manifestPath.lastIndexOf('/'))}/${sha256}${CONTENT_ENDING}`;
