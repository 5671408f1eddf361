/** Imports the code of a table's `load` on demand, because most programs never call it. */
import { onDemand } from "../../calls/onDemand.ts"

export const loadRowsModule = onDemand(() => import("./loadRows.ts"))

/** Skips the `await` once the module is there, so that the call begins at once. */
export const loadRowsOnDemand: typeof import("./loadRows.ts").loadRows = (...args) =>
  loadRowsModule.loaded?.loadRows(...args) ?? loadRowsModule.load().then(({ loadRows }) => loadRows(...args))
