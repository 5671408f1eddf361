/** Builds a Problem, by default with the severity of its kind. */
import type { RegionId, StoreId } from "@reefkv/wire"
import { type Problem, type ProblemKind, problemSeverities } from "../contract/Problem.ts"

interface Details {
  readonly count?: number
  readonly machine?: string
  readonly severity?: Problem["severity"]
  readonly storeIds?: ReadonlyArray<StoreId>
  readonly regionIds?: ReadonlyArray<RegionId>
}

export const problem = (kind: ProblemKind, text: string, advice: string, of: Details = {}): Problem => {
  const { count = 1, machine, regionIds = [], severity = problemSeverities[kind], storeIds = [] } = of
  return { kind, severity, count, text, advice, storeIds, regionIds, ...(machine !== undefined && { machine }) }
}
