/** Which column families of a store hold the data of regions. */

import type { EngineService } from "@reefkv/engine"
import { commonFamilies, type DataFamily, dualFamilies } from "../contract/DataFamily.ts"
import { readStoreIdent } from "./records.ts"

/**
 * A store's ident never changes, so it is read only once. If the ident is damaged later, work on regions does not fail
 * because of it.
 */
const dualEngines = new WeakMap<EngineService, boolean>()

/** Throws RecordError and EngineError, but not after it has found the ident once. */
export const isDualStore = (engine: EngineService): boolean => {
  const known = dualEngines.get(engine)
  if (known !== undefined) return known
  const ident = readStoreIdent(engine.latest)
  if (ident !== undefined) dualEngines.set(engine, ident.apiVersion === "DUAL")
  return ident?.apiVersion === "DUAL"
}

export const dataFamiliesOf = (engine: EngineService): ReadonlyArray<DataFamily> =>
  isDualStore(engine) ? dualFamilies : commonFamilies
