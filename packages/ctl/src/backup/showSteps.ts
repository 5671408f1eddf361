/** Shows each step of a restore or a verification as a progress bar of its own. */
import type { RestoreProgress } from "@reefkv/backup"
import { Effect } from "effect"
import { Progress } from "../Progress.ts"

const labels: Readonly<Record<Exclude<RestoreProgress["step"], "wait">, string>> = {
  "check-base": "check base  ",
  "check-log": "check log   ",
  base: "restore base",
  log: "apply log   "
}

export const showSteps = <A, E, R>(
  work: (onProgress: (progress: RestoreProgress) => void, endBar: () => void) => Effect.Effect<A, E, R>
) =>
  Effect.suspend(() => {
    let shown: RestoreProgress["step"] | undefined
    let waitedFor = ""
    let bar: Progress | undefined
    const onProgress = ({ done, note, step, total }: RestoreProgress): void => {
      if (step !== shown || (step === "wait" && note !== waitedFor)) {
        shown = step
        waitedFor = note
        bar?.end()
        bar = step === "wait" ? undefined : new Progress(labels[step])
        if (step === "wait") process.stderr.write(`waiting: ${note}\n`)
      }
      bar?.show(done, total, note)
    }
    const endBar = () => bar?.end()
    return Effect.ensuring(work(onProgress, endBar), Effect.sync(endBar))
  })
