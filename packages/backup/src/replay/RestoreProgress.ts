/** How a restore or a verification reports its progress. */
import type { ShownProgress } from "../endpoint/BackupEndpoint.ts"

export interface RestoreProgress {
  /**
   * - `wait`: another process is restoring the same directory, or the S3 server does not answer.
   * - `check-base`, `check-log`: the objects are read and their checksums compared.
   * - `base`: the keys of the base are written.
   * - `log`: the changes after the base backup are applied.
   */
  readonly step: "wait" | "check-base" | "check-log" | "base" | "log"
  /** `done / total` is the finished share of the step. */
  readonly done: number
  readonly total: number
  /** The amount so far, for people, such as "1,200 keys". */
  readonly note: string
}

export type OnProgress = ((progress: RestoreProgress) => void) | undefined

export const progressOfStep = (step: RestoreProgress["step"], onProgress: OnProgress): ShownProgress => ({
  show: (done, total, note) => onProgress?.({ step, done, total, note }),
  end: () => {}
})

export const waiting = (note: string): RestoreProgress => ({ step: "wait", done: 0, total: 1, note })
