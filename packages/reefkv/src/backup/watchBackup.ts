/** The events of a backup whose writer runs elsewhere: in the leader of the schedulers, in another process, or nowhere. */
import { realTimers } from "@reefkv/client/parts"
import { guarded } from "@reefkv/database/internal"
import type { BackupStatus, OnEvent } from "@reefkv/database/internal/api"
import { BackupAlarm } from "./BackupAlarm.ts"

const checkEveryMs = 2_000
/** A cluster has no leader for some seconds of an election. A status that stays unreadable is reported once. */
const failuresMax = 15

/** Returns the function that stops it. Its timer does not keep the process alive. */
export const watchBackup = async (
  read: () => Promise<BackupStatus | undefined>,
  onEvent: OnEvent
): Promise<() => void> => {
  const tell = guarded(onEvent)
  const alarm = new BackupAlarm(tell)
  let failures = 0
  let isStopped = false
  let timer: NodeJS.Timeout | undefined
  const check = async (): Promise<void> => {
    try {
      const status = await read()
      failures = 0
      if (status !== undefined && !isStopped) alarm.check(status, performance.now())
    } catch (error) {
      if (++failures === failuresMax && !isStopped)
        tell({ type: "failed", work: "reading the status of the backup", error })
    }
    if (!isStopped) timer = realTimers.setTimeout(check, checkEveryMs).unref()
  }
  // A short script gets its warning too.
  await check()
  return () => {
    isStopped = true
    realTimers.clearTimeout(timer)
  }
}
