/** The steps of `salvage`: copy, repair the indexes, report, publish. */
import { resolve } from "node:path"
import { salvageToStage } from "@reefkv/client/internal/salvage"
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
  const ofCollections = found.filter(({ keyspace, kind }) => kind === "txn" && keyspace === KEYSPACE_ID_DEFAULT)
  const notes = [...copied.notes, ...(ofCollections.length > 0 ? yield* repairIndexes(stage.path, ofCollections) : [])]
  const losses = found.map(describeLoss)
  const lines = [...new Set(losses.map(({ cause, type, what }) => `${type}: ${what} (${cause})`))]
  // The list comes first, so that no database appears whose losses were not told.
  yield* print({ losses, notes }, () =>
    [...(lines.length > 0 ? lines : ["No key is lost."]), ...notes].map(terminalLine).join("\n")
  )
  yield* stage.publish
  if (losses.length === 0) return
  const lost = losses.filter(({ type }) => type === "lost").length
  const doubts =
    losses.length > lost ? ". In a doubtful range, keys may be missing, older, or back after their deletion" : ""
  const message = `${target} has all that was readable. Lost keys: ${lost}, doubtful ranges: ${losses.length - lost}${doubts}`
  return yield* new CtlError({ message, exitCode: exitCodeOfLoss })
}, Effect.scoped)
