/**
 * Node's native `import()`, for a package or a URL. It is in a separate file that is never bundled, because V8 cannot run `import()` in code that it
 * loads from its code cache (infra/bin/start.cjs).
 */
exports.importModule = (specifier) => import(specifier);
