/** The code for cron expressions that cron.ts imports on demand. */
export { Cron } from "croner"
export { ambiguitiesOf, doubtsOf } from "./cronDoubts.ts"
