/**
 * Emits the events of a backup that this process does not write. The writer runs in the leader of the schedulers or in
 * another process, or no writer runs at all.
 */

import { realTimers } from "@reefkv/client"
import type { BackupStatus, OnEvent } from "@reefkv/database"
import { guarded } from "@reefkv/database"
import { BackupAlarm } from "./BackupAlarm.ts"

const checkEveryMs = 2_000
/**
 * An unreadable status is reported once, after this many failures in a row. Fewer failures are normal, because a
 * cluster has no leader for some seconds during an election.
 */
const failuresMax = 15

/** Polls the status, and returns a function that stops the polling. The timer does not keep the process alive. */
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
  // Wait for the first check, so that even a short script gets its warning.
  await check()
  return () => {
    isStopped = true
    realTimers.clearTimeout(timer)
  }
}
