/** `check-references [collection]`: lists the rows whose parents are missing. */
import type { ReferenceReport } from "@reefkv/database"
import { collectionNamed, findShapes, jsonOf } from "@reefkv/database"
import { terminalLine } from "@reefkv/wire"
import { Effect, Option } from "effect"
import { Argument, Command } from "effect/cli"
import { CtlError } from "../CtlError.ts"
import { orphanText } from "../orphanText.ts"
import { print } from "../root.ts"
import { failureOf, openRowStore } from "../rowFiles/common.ts"

type OrphanReport = ReferenceReport & { readonly collection: string }

const linesOf = ({ collection, missing, orphans, rows }: OrphanReport): ReadonlyArray<string> => [
  `${collection}: rows ${rows}, missing parents ${missing}`,
  ...orphans.map((orphan) => `  ${orphanText(orphan)}`),
  ...(missing > orphans.length ? [`  and ${missing - orphans.length} more`] : [])
]

export const checkReferences = Command.make(
  "check-references",
  {
    collection: Argument.String("collection").pipe(
      Argument.withDescription("The name of the child collection. By default all are checked"),
      Argument.optional
    )
  },
  Effect.fnUntraced(function* ({ collection }) {
    const { reads, rowStore } = yield* openRowStore({ mayCreate: false })
    const shapes = Option.isSome(collection)
      ? [[collection.value, yield* collectionNamed(reads, collection.value)] as const]
      : yield* findShapes(reads)
    const check = async (name: string, signal: AbortSignal): Promise<OrphanReport> => {
      // Import the library lazily, so that other commands start faster.
      const { findOrphans } = await import("@reefkv/database")
      return { collection: name, ...(await findOrphans(rowStore.store.snapshot(), name, signal)) }
    }
    const reports = yield* Effect.forEach(
      shapes.filter(([, { references }]) => references !== undefined),
      ([name]) => Effect.tryPromise({ try: (signal) => check(name, signal), catch: failureOf })
    )
    const json = reports.map((report) => ({
      ...report,
      orphans: report.orphans.map((one) => ({ ...one, key: jsonOf(one.key), parentKey: jsonOf(one.parentKey) }))
    }))
    const none = Option.isSome(collection) ? `${collection.value} refers to no collection` : "there are no references"
    yield* print(json, () => (reports.length === 0 ? [none] : reports.flatMap(linesOf)).map(terminalLine).join("\n"))
    const total = reports.reduce((sum, { missing }) => sum + missing, 0)
    if (total === 0) return
    return yield* new CtlError({
      message: `missing parents: ${total}. Write them without a TTL, or correct or delete the rows that refer to them`
    })
  }, Effect.scoped)
).pipe(
  Command.withDescription("List the rows that refer to a missing row. The exit code is 1 if there are any"),
  Command.withExamples([
    {
      command: "ctl --data app.db check-references invoices",
      description: "List the orphans in invoices, even while programs write"
    }
  ])
)
