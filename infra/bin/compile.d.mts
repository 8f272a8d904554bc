/** Path of the compiled `infra/cli/main.ts`; compiles it first if necessary. The compiled runner process of containers is next to it. */
export function compiledMain(): Promise<string>;
/** Compiles a program below `test`. It starts three times as fast as through tsx. */
export function compiledTestProgram(source: URL): Promise<string>;
/** Gives an identical copy of this installation this installation's build. `moves` maps each directory to its copy, inner directories first. */
export function copyBuild(root: string, moves: ReadonlyMap<string, string>): Promise<void>;
