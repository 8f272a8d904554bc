import type { WantedPython } from './python-version.ts';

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

/** All that determines one install for a job, apart from the platform. Each is cached by itself. */
export interface Install extends InstallSteps {
  language: 'python' | 'node';
  /** The project's files that the installer needs. It sees the contents of no others. */
  files: string[];
  /** Files that the installer gets with these contents, in addition to `files` or instead of the originals. */
  texts: Record<string, string>;
  /** Files that the installer gets empty. Of their names, only `layout` decides whether the install is repeated. */
  placeholders?: string[];
  layout?: string[];
  /** The step that compiles the result to bytecode. No task waits for it. */
  compile?: string;
  /** The start of the error message, before the installer's reason. */
  failure?: string;
  /** The task can run without this install, so a failure is not repeated for every task. */
  isOptional?: true;
}

/** The files that link editable packages to their sources, by their paths in `site-packages`. Scripts are below `bin/`. */
export type EditableFiles = Record<string, string>;

export interface PythonPlan {
  language: 'python';
  /** The project's files that a node needs for this plan, apart from the project's own sources. */
  files: string[];
  /** Undefined if any interpreter will do. */
  wanted: WantedPython | undefined;
  dependencies: Install | undefined;
  /** The project itself as an editable package, and what replaces that if it can't be built. */
  project: { install: Install; fallback: EditableFiles } | undefined;
  /** Set if the task needs pyarrow, with the project's constraints on it. */
  arrowPins: string[] | undefined;
  keepsNodePackages: boolean;
}

export interface NodePlan extends Install {
  language: 'node';
  /** The installer also gets all other files that were sent. Only a node lists them, so that no ignored build is sent for it. */
  needsSources?: boolean;
  workspace?: {
    /** The package names of the members. */
    names: string[];
    /** The files of their `bin`, which the tools make executable. */
    scripts: string[];
    /** The directory of the member that has the document. */
    current: string | undefined;
  };
}

export type InstallPlan = PythonPlan | NodePlan;
