/** Backups of an embedded store, without the command line. */
export { backUp } from "./backUp.ts"
export { embeddedSite } from "./embeddedSite.ts"
export { restore } from "./restore.ts"
