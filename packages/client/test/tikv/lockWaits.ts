/**
 * When a lock is released, TiKV wakes the oldest waiting request at once, and the others with a conflict after `wake-up-delay-duration`.
 * The rest of a wait is as in ReefKV. Source: tikv `src/storage/lock_manager/lock_waiting_queue.rs`; `src/server/lock_manager/config.rs`.
 */
import { equalBytes, kvrpcpb } from "@reefkv/wire"
import type { Behaviour } from "./Behaviour.ts"

const wakeUpDelayMs = 20

export const lockWaits: Behaviour<{
  /** So many lock requests do not wait, as if their time had run out. */
  readonly endLockWaits: (requests: number) => void
}> = (tikv) => {
  const open = new Set<kvrpcpb.PessimisticLockRequest>()
  let ending = 0
  return {
    hooks: {
      endLockWaits: (requests) => {
        ending = requests
      }
    },
    calls: {
      KvPessimisticLock: async (request, next) => {
        const older = [...open].filter(({ startVersion }) => startVersion < request.startVersion)
        const waitTimeout = ending > 0 ? -1n : request.waitTimeout
        if (ending > 0) ending--
        open.add(request)
        const reply = await next({ ...request, waitTimeout }).finally(() => open.delete(request))
        const conflict = reply.errors[0]?.conflict
        const isWoken = conflict?.reason === kvrpcpb.WriteConflict_Reason.PessimisticRetry
        if (isWoken && older.some(({ mutations }) => mutations.some(({ key }) => equalBytes(key, conflict.key)))) {
          await new Promise<void>((resolve) => tikv.setTimer(wakeUpDelayMs, resolve))
        }
        return reply
      }
    }
  }
}
