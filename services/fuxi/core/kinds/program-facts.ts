/** Asks a program's kind what the program reads and writes. program-kind.ts explains each question. */

import type { TaskCursor } from '../../connections-contract.ts';
import type { Program } from '../../contract.ts';
import { kindOf } from './index.ts';
import type { ConnectionUse, DatabaseRead } from './program-kind.ts';

export const readsTables = (program: Program): boolean => kindOf(program).readsTables?.(program) ?? false;
export const readPathsOf = (program: Program): string[] => kindOf(program).readPaths?.(program) ?? [];
export const readsAnyTable = (program: Program): boolean => kindOf(program).readsAnyTable?.(program) ?? false;
export const givenFileOf = (program: Program): string | undefined => kindOf(program).givenFile?.(program);
export const databaseReadOf = (program: Program): DatabaseRead | undefined => kindOf(program).readDatabase?.(program);
export const readsDatabase = (program: Program): boolean => databaseReadOf(program) !== undefined;
export const hasCursor = (program: Program): boolean => kindOf(program).hasCursor?.(program) ?? false;
export const connectionOf = (program: Program): ConnectionUse | undefined => kindOf(program).connection?.(program);

export const writesTable = (program: Program): boolean => kindOf(program).writesTable?.(program) ?? false;
export const writtenPathsOf = (program: Program): string[] => kindOf(program).writtenPaths?.(program) ?? [];
export const publishedSchemaOf = (program: Program): string | undefined => kindOf(program).publishedSchema?.(program);
export const publishesSchema = (program: Program): boolean => publishedSchemaOf(program) !== undefined;
export const publishesAnywhere = (program: Program): boolean => kindOf(program).publishesAnywhere?.(program) ?? false;
export const lastRunCursorOf = (program: Program): TaskCursor | undefined => kindOf(program).lastRunCursor?.(program);
export const canRebuild = (program: Program): boolean => kindOf(program).canRebuild?.(program) ?? false;
export const describeEffect = (program: Program): string | undefined => kindOf(program).describeEffect?.(program);
