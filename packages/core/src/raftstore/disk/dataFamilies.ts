/** The column families that hold the data of regions. A store of API version dual has three more, for its raw values. */
import { type ColumnFamily, type EngineService, rawFamilies } from "@reefkv/engine"
import { readStoreIdent } from "./records.ts"

export type DataFamily = Exclude<ColumnFamily, "raft">

export const commonFamilies: ReadonlyArray<DataFamily> = ["default", "lock", "write"]
/** Snapshots and hashes name a family by its position in this list. */
export const dualFamilies: ReadonlyArray<DataFamily> = [...commonFamilies, ...rawFamilies]

/** An ident never changes, so it is read once. Later damage to it then cannot fail the work on a region. */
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
