/** The column families that hold the data of regions. A store of API version dual has three more, for its raw values. */
import { type ColumnFamily, rawFamilies } from "@reefkv/engine"

export type DataFamily = Exclude<ColumnFamily, "raft">

export const commonFamilies: ReadonlyArray<DataFamily> = ["default", "lock", "write"]
/** Snapshots and hashes name a family by its position in this list. */
export const dualFamilies: ReadonlyArray<DataFamily> = [...commonFamilies, ...rawFamilies]
