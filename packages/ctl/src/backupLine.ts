import { type BackupReport, lagText, writerNote } from "@reefkv/wire"

/** Includes milliseconds, so that `ctl restore --at` accepts the printed start and end of a restorable period. */
const timeText = (ms: number): string => new Date(ms).toISOString()

/** A continuous backup in one line: its archive, its lag and the times that can be restored. */
export const backupLine = (report: BackupReport): string => {
  const { is_complete, lag_ms, restorable, state, to, warning } = report
  const periods = restorable.map(({ from_ms, until_ms }) => `${timeText(from_ms)} to ${timeText(until_ms)}`)
  const lag = is_complete === true ? "closed after all changes were sent" : `${state}, ${lagText(lag_ms)} behind`
  const note = warning === undefined ? "" : `; warning: ${warning}`
  return `${to}: ${lag}; ${periods.length === 0 ? "nothing to restore yet" : `restores ${periods.join(", and ")}`}${note}${writerNote(report)}`
}
