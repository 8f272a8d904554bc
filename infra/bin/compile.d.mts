/** Path of the compiled `infra/cli/main.ts`; compiles it first if necessary. The compiled runner process of containers is next to it. */
export function compiledMain(onCompile?: () => void): Promise<string>;
/** Compiles a program below `test`. It starts three times as fast as through tsx. */
export function compiledTestProgram(source: URL): Promise<string>;
/** Stores this installation's build in an identical copy of it. `moves` maps each directory to its copy, inner directories first. */
export function exportBuild(root: string, moves: ReadonlyMap<string, string>): Promise<void>;
