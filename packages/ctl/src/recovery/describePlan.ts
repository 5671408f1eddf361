/** Describes a recovery plan for the user, with warnings about what may be lost. */

import { plural } from "@reefkv/backup"
import { showEnd, showStart } from "../keys.ts"
import { table } from "../table.ts"
import { unrecordedText } from "./confirmation.ts"
import type { Lost, Stranded } from "./plan.ts"
import type { DryRun } from "./removeFailedStores.ts"

/** Longer lists are truncated in the table. `--json` prints all rows. */
const ROWS_MAX = 100

const cutRows = (rows: ReadonlyArray<ReadonlyArray<string>>, head: ReadonlyArray<string>): string => {
  const rest = rows.length - ROWS_MAX
  const text = table(head, rows.slice(0, ROWS_MAX), new Set(["REGION"]))
  return rest > 0 ? `${text}\n… and ${rest} more` : text
}

export const lostText = (lost: ReadonlyArray<Lost>): string =>
  cutRows(
    lost.map(({ end, regionId, start }) => [`${regionId}`, showStart(start), showEnd(end)]),
    ["REGION", "START", "END"]
  )

export const strandedText = (stranded: ReadonlyArray<Stranded>): string =>
  [
    "Only damaged or outdated replicas are left of these keys, and no region can continue from them. Copy the directories of these stores if you want to salvage the data. --create-empty --discard-stranded deletes the replicas, and makes empty regions:",
    cutRows(
      stranded.map(({ end, regionId, start, storeIds }) => [
        `${regionId}`,
        showStart(start),
        showEnd(end),
        storeIds.join(" ")
      ]),
      ["REGION", "START", "END", "STORES"]
    )
  ].join("\n")

export const unrecordedLines = (
  { lost, stranded }: Pick<DryRun, "lost" | "stranded">,
  askedStoreIds: ReadonlyArray<number>
): ReadonlyArray<string> => {
  const text = unrecordedText([...lost, ...stranded], askedStoreIds)
  return text === undefined ? [] : [`${text}.`]
}

export const describePlan = (failed: ReadonlyArray<number>, plan: DryRun): string => {
  const { askedStoreIds, healthyCount, kept, lost, stranded, unknownStoreIds } = plan
  const stores = failed.length === 1 ? `Store ${failed[0]}` : `Stores ${failed.join(", ")}`
  return [
    `${stores} would be removed permanently. Delete their data: they must never run again.`,
    ...(unknownStoreIds.length === 0
      ? []
      : [
          `The scheduler does not know store ${unknownStoreIds.join(", ")}, so it may not know other stores either. Start every store that is not lost (joined: ${askedStoreIds.join(", ")}): a store that joins after the recovery can lose its data.`
        ]),
    "",
    "What may be lost:",
    "- Writes that only these stores had, even if they were acknowledged to clients.",
    "- Parts of transactions: a transaction's writes may survive in one region and be lost in another.",
    "",
    `${plural(healthyCount, "region")} ${healthyCount === 1 ? "has its" : "have their"} quorum and ${healthyCount === 1 ? "stays" : "stay"} as ${healthyCount === 1 ? "it is" : "they are"}.`,
    ...(kept.length === 0
      ? []
      : [
          `${plural(kept.length, "region")} without a quorum would continue from the replica that is furthest ahead:`,
          cutRows(
            kept.map((one) => [
              `${one.regionId}`,
              showStart(one.start),
              showEnd(one.end),
              `store ${one.storeId}`,
              `index ${one.lastIndex}, term ${one.lastTerm}`,
              one.otherStoreIds.length === 0 ? "none" : one.otherStoreIds.map((id) => `store ${id}`).join(" ")
            ]),
            ["REGION", "START", "END", "KEPT", "LAST ENTRY", "REPLACED"]
          )
        ]),
    ...kept
      .flatMap(({ mismatch, regionId }) =>
        mismatch === undefined ? [] : [`The best replica of region ${regionId} is damaged: ${mismatch}`]
      )
      .slice(0, ROWS_MAX),
    ...(stranded.length === 0 ? [] : [strandedText(stranded)]),
    ...(lost.length === 0
      ? []
      : [
          `No replica is left of ${plural(lost.length, "region")}. The data is lost; --create-empty makes empty regions for these keys:`,
          lostText(lost)
        ]),
    ...unrecordedLines(plan, askedStoreIds)
  ].join("\n")
}
