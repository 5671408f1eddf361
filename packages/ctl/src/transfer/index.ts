/** `export --collection` and `import --collection`. They need the library, so the commands load this file at their first use. */
export { exportRows } from "./exportRows.ts"
export { importRows } from "./importRows.ts"
