/** The steps of `salvage`: copy, repair the indexes, report, publish. */
import { resolve } from "node:path"
import { salvageToStage } from "@reefkv/embedded/tools"
import { type ApiVersion, KEYSPACE_ID_DEFAULT, terminalLine } from "@reefkv/wire"
import { Effect } from "effect"
import { CtlError } from "../CtlError.ts"
import { print } from "../root.ts"
import { describeLoss, userLosses } from "./losses.ts"
import { repairIndexes } from "./repairIndexes.ts"

const exitCodeOfLoss = 4

export const runSalvage = Effect.fnUntraced(function* (
  source: string,
  target: string,
  apiVersion: ApiVersion | undefined
) {
  const { stage, ...copied } = yield* salvageToStage(resolve(source), resolve(target), apiVersion)
  const found = userLosses(copied.losses)
  const ofCollections = userLosses([...copied.losses, ...copied.unverified]).filter(
    ({ keyspace, kind }) => kind === "txn" && keyspace === KEYSPACE_ID_DEFAULT
  )
  const notes = [...copied.notes, ...(ofCollections.length > 0 ? yield* repairIndexes(stage.path, ofCollections) : [])]
  const losses = found.map(describeLoss)
  const cause = copied.unverifiedRecords
  const unverified = [
    ...userLosses(copied.unverified).map(describeLoss),
    ...(cause === undefined ? [] : [{ what: "the names of keyspaces and the keys of etcd's API", cause }])
  ].map((part) => ({ ...part, type: "unverified" }))
  const lines = [...new Set([...losses, ...unverified].map(({ cause, type, what }) => `${type}: ${what} (${cause})`))]
  // Print the losses before publishing, so that the salvaged database never appears without its losses having been
  // reported.
  yield* print({ losses, notes, ...(unverified.length > 0 && { unverified }) }, () =>
    [...(lines.length > 0 ? lines : ["No key is lost."]), ...notes].map(terminalLine).join("\n")
  )
  yield* stage.publish
  if (lines.length === 0) return
  if (losses.length === 0) {
    const message = `${target} has all that was readable, but the salvage cannot tell whether the unverified parts are complete`
    return yield* new CtlError({ message })
  }
  const lost = losses.filter(({ type }) => type === "lost").length
  const message = [
    `${target} has all that was readable. Lost keys: ${lost}, doubtful ranges: ${losses.length - lost}`,
    ...(losses.length > lost
      ? ["In a doubtful range, keys may be missing or have older values, and deleted keys may reappear"]
      : []),
    ...(unverified.length > 0 ? ["In an unverified range, a write that the disk has lost would not be noticed"] : [])
  ].join(". ")
  return yield* new CtlError({ message, exitCode: exitCodeOfLoss })
}, Effect.scoped)
