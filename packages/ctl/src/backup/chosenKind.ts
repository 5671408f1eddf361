/** Whether `export` and `import` use raw keys or those of transactions. */
import { EMPTY } from "@reefkv/wire"
import { Effect } from "effect"
import { Flag } from "effect/cli"
import { CtlError } from "../CtlError.ts"
import type { ClusterData, KindData } from "./clusterData.ts"

export const rawFlag = Flag.Boolean("raw").pipe(
  Flag.withDescription("Raw keys, in a cluster that has both kinds or is empty; default are those of transactions"),
  Flag.withDefault(false)
)

export const chosenKind = Effect.fnUntraced(function* (
  { form, kinds, kindsFor, timestamp }: ClusterData,
  isRaw: boolean
) {
  const wanted = kinds.find(({ kind }) => kind === (isRaw ? "raw" : "txn"))
  if (wanted !== undefined) return wanted
  const [only] = kinds as readonly [KindData]
  // With API version V1 an empty cluster takes either kind.
  const isEmpty =
    form.apiVersion === "V1" && !(yield* only.pages({ start: EMPTY, end: EMPTY }, yield* timestamp))?.length
  if (isRaw && !isEmpty) return yield* new CtlError({ message: "--raw: the cluster has transactional keys" })
  return isRaw ? (kindsFor(["raw"])[0] ?? only) : only
})
