/** The rule for the location of a backup. This entry loads no archive and no writer. */
export { continuousLocation } from "../common/location.ts"
