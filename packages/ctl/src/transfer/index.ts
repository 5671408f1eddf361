/**
 * The implementation of `export --collection` and `import --collection`. It needs the database library, so the commands
 * import this file lazily.
 */
export { exportRows } from "./exportRows.ts"
export { importRows } from "./importRows.ts"
