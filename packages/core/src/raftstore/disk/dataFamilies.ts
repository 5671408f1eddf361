/** Which column families of a store hold the data of regions. */

import type { EngineService } from "@reefkv/engine"
import { commonFamilies, type DataFamily, dualFamilies } from "../contract/DataFamily.ts"
import { readStoreIdent } from "./records.ts"

/**
 * Caches for each engine whether its store has API version dual. The version is in the store's ident, which never
 * changes. With the cache, later damage to the ident does not make work on regions fail.
 */
const dualEngines = new WeakMap<EngineService, boolean>()

/** True if the store has API version dual. Can throw RecordError and EngineError until the ident has been read once. */
export const isDualStore = (engine: EngineService): boolean => {
  const known = dualEngines.get(engine)
  if (known !== undefined) return known
  const ident = readStoreIdent(engine.latest)
  if (ident !== undefined) dualEngines.set(engine, ident.apiVersion === "DUAL")
  return ident?.apiVersion === "DUAL"
}

export const dataFamiliesOf = (engine: EngineService): ReadonlyArray<DataFamily> =>
  isDualStore(engine) ? dualFamilies : commonFamilies
