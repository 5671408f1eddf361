/**
 * Loads `reflect-metadata`, which must run before `@peculiar/x509` is loaded.
 *
 * The import has its own file because bundlers run a CommonJS module such as `reflect-metadata` at the start of the
 * file that imports it. In the same file as `@peculiar/x509`, that would be too late. This file exports a function
 * because bundlers drop files of this package whose exports are unused.
 */
import "reflect-metadata"

export const hasMetadata = (): boolean => "getMetadata" in Reflect
