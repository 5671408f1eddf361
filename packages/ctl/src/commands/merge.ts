/** `merge <source> <target>`. */
import { Effect } from "effect"
import { Argument, Command } from "effect/cli"
import { CtlError } from "../CtlError.ts"
import { pdApi } from "../root.ts"
import { printRegion } from "./regions.ts"

const lookMs = 100
/** If the scheduler has no operator, the stores still finish or roll back a started merge within this many polls. */
const looksWithoutOperator = 100

/** Waits until the merge succeeds or fails. The loop ends because the operator has a timeout. */
const awaitMerged = Effect.fnUntraced(function* (source: number) {
  const api = yield* pdApi
  for (let looks = 0; looks < looksWithoutOperator;) {
    const operator = yield* api.operatorOf(source)
    if (operator?.status === "SUCCESS" || (operator === undefined && !(yield* api.hasRegion(source)))) return
    if (operator === undefined) looks++
    else if (operator.status !== "RUNNING") {
      return yield* new CtlError({
        message: `the merge of region ${source} failed: ${operator.reason}`
      })
    }
    yield* Effect.sleep(lookMs)
  }
  return yield* new CtlError({ message: `region ${source} is not merged, and the scheduler has no operator for it` })
})

export const merge = Command.make(
  "merge",
  {
    source: Argument.Int("source").pipe(
      Argument.withDescription("The id of the region that is merged and then removed")
    ),
    target: Argument.Int("target").pipe(
      Argument.withDescription("The id of the neighbouring region that takes over the keys")
    )
  },
  Effect.fnUntraced(function* ({ source, target }) {
    const api = yield* pdApi
    yield* api.addOperator({ name: "merge-region", source_region_id: source, target_region_id: target })
    yield* awaitMerged(source)
    yield* printRegion(target)
  })
).pipe(
  Command.withDescription("Merge a region into its neighbour, and wait until the merge is complete"),
  Command.withExamples([{ command: "ctl merge 8 2", description: "Region 2 takes over the keys of region 8" }])
)
