import type { ReadView } from "@reefkv/engine"
import { EMPTY, KEYSPACE_ID_NONE } from "@reefkv/wire"
import { GarbageWalk } from "../../src/mvcc/garbage.ts"
import { SafePoints } from "../../src/mvcc/SafePoints.ts"

export const walkAt = (safePoint: bigint) =>
  new GarbageWalk({ start: EMPTY, end: EMPTY }, new SafePoints(false, new Map([[KEYSPACE_ID_NONE, safePoint]])))

export const garbageOf = (view: ReadView, safePoint: bigint) =>
  walkAt(safePoint).step(view, Number.MAX_SAFE_INTEGER, Number.POSITIVE_INFINITY)
