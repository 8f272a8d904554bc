/** The files of a project, from which its install commands are chosen. */
export interface ProjectSource {
  /** Paths of files, relative to the project's directory. */
  paths: readonly string[];
  /** Contents of the files that name tools and their versions, by path. */
  texts: Readonly<Record<string, string>>;
}

export interface InstallSteps {
  /** Shell commands that run in order in the project's directory. */
  build: string[];
  /** Hints for the user, such as files that are ignored. */
  notes: string[];
}

/** Reads a project's directory. All paths are normalised and relative to it. */
export interface ProjectReader {
  kindOf(path: string): 'file' | 'directory' | undefined;
  /** The decoded text of a file. */
  read(path: string): string;
  /** The source files below a directory, at any depth. */
  filesBelow(path: string): string[];
}

/** All that determines one install for a job, apart from the platform. */
export interface InstallPlan extends InstallSteps {
  language: 'python' | 'node';
  /** The project's files that the installer needs. It sees no others. */
  files: string[];
  /** Files that the installer gets with these contents, in addition to `files` or instead of the originals. */
  texts: Record<string, string>;
}
