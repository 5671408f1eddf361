/** Turns the progress of `restoreIfEmpty` into log messages. A restore that ends quickly logs nothing. */
import type { RestoreProgress } from "../replay/RestoreProgress.ts"

const tellEveryMs = 5_000

const stepTexts: Readonly<Record<RestoreProgress["step"], string>> = {
  wait: "waits",
  "check-base": "checks the base",
  "check-log": "checks the log",
  base: "writes the base",
  log: "applies the log"
}

/** Makes an `onProgress` callback that passes messages to `tell`. `nowMs` must read a monotonic clock. */
export const restoreMessages = (from: string, tell: (message: string) => void, nowMs: () => number) => {
  let toldMs = nowMs()
  let toldStep: RestoreProgress["step"] | undefined
  return ({ done, note, step, total }: RestoreProgress): void => {
    const beginsToWait = step === "wait" && toldStep !== "wait"
    if (!beginsToWait && nowMs() - toldMs < tellEveryMs) return
    toldStep = step
    toldMs = nowMs()
    const share = step === "wait" || total <= 0 ? "" : `${Math.min(100, Math.floor((100 * done) / total))} %, `
    tell(`the restore from ${from} ${stepTexts[step]}: ${share}${note}`)
  }
}
