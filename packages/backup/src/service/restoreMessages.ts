/** The progress of `restoreIfEmpty`, as sentences for a log. A restore that ends quickly says nothing. */
import type { RestoreProgress } from "../replay/RestoreProgress.ts"

const tellEveryMs = 5_000

const stepTexts: Readonly<Record<RestoreProgress["step"], string>> = {
  wait: "waits",
  "check-base": "checks the base",
  "check-log": "checks the log",
  base: "writes the base",
  log: "applies the log"
}

/** Returns an `onProgress`. `nowMs` is monotonic. */
export const restoreMessages = (from: string, tell: (message: string) => void, nowMs: () => number) => {
  let toldMs = nowMs()
  return ({ done, note, step, total }: RestoreProgress): void => {
    // A process that waits is told only once, and must say so at once.
    if (step !== "wait" && nowMs() - toldMs < tellEveryMs) return
    toldMs = nowMs()
    const share = step === "wait" || total <= 0 ? "" : `${Math.min(100, Math.floor((100 * done) / total))} %, `
    tell(`the restore from ${from} ${stepTexts[step]}: ${share}${note}`)
  }
}
