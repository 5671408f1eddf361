import type { Liveness } from "../contract/SchedulerService.ts"
import type { Subject } from "../health/Fault.ts"
import { isTombstone, type StoreInfo } from "./StoreInfo.ts"

export const storeSubjects = (
  stores: ReadonlyArray<StoreInfo>,
  livenessOf: (store: StoreInfo) => Liveness,
  nowMs: number
): ReadonlyArray<Subject> =>
  stores
    .filter((store) => !isTombstone(store))
    .map((store) => {
      const isSilent = livenessOf(store) !== "alive"
      // Ignore the last heartbeat if the store has restarted since, because it describes the previous process.
      const stats = store.stats?.run === undefined || store.stats.run.id === store.run?.id ? store.stats : undefined
      const ageMs = stats === undefined && !isSilent ? undefined : nowMs - store.heardMs
      return { id: store.meta.id, report: stats?.health, ageMs, isSilent }
    })
