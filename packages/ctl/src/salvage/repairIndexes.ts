/**
 * Makes the indexes of a salvaged database agree with its rows. Only rows and index entries within a lost range can
 * disagree.
 */
import { compareIndexes, findNames, findShapes, type Range, Suspects, shapeKey, sourceLine } from "@reefkv/database"
import { Effect } from "effect"
import { onFile } from "../CtlError.ts"
import { openDirectory } from "../directory.ts"
import { toolStore } from "../toolStore.ts"
import { replaceShape } from "./replaceShape.ts"

/**
 * Repairs the indexes and the references, and returns report lines for the user. `losses` must be sorted and not empty.
 */
export const repairIndexes = Effect.fnUntraced(function* (directory: string, losses: ReadonlyArray<Range>) {
  const clients = yield* openDirectory(directory)
  const store = toolStore(clients)
  const { transaction } = store
  const suspects = new Suspects(losses)

  const repair = async (name: string): Promise<ReadonlyArray<string>> => {
    const { examples, faults, repaired, undecided } = await compareIndexes(transaction, name, {
      repair: true,
      // If the shape itself is suspect, check all rows: the salvage may have brought back an older shape with different
      // indexes.
      suspects: suspects.has(shapeKey(name)) ? undefined : suspects
    })
    const rowsWith = (isRepaired: boolean) => {
      const named = examples.filter((one) => one.isRepaired === isRepaired && (!isRepaired || one.type === "stale"))
      return [...new Set(named.map(({ key }) => sourceLine(key)))].join(", ")
    }
    return [
      ...(repaired > 0 ? [`${name}: repaired index entries: ${repaired}`] : []),
      ...(rowsWith(true) === "" ? [] : [`${name}: rows whose entries did not match include ${rowsWith(true)}`]),
      ...(faults > repaired ? [`${name}: correct these duplicate or invalid rows: ${rowsWith(false)}`] : []),
      ...(undecided > 0 ? [`${name}: run db.checkIndexes with repair, because only the schema has its defaults`] : [])
    ]
  }

  const names = yield* findNames(clients.txn.snapshot())
  const ofIndexes = yield* onFile(directory, async () => {
    const lines: Array<string> = []
    for (const name of names.filter((one) => one !== "")) {
      const shape = shapeKey(name)
      const isShapeLost = suspects.has(shape) && (await transaction((txn) => txn.get(shape))) === undefined
      if (isShapeLost && (await replaceShape(transaction, name))) {
        lines.push(`${name}: its list of indexes is lost. Call db.indexed before you write, which builds them again`)
        lines.push(`${name}: if it had references, they are lost too. db.checkReferences stores them again`)
      }
      lines.push(...(await repair(name)))
    }
    return lines
  })
  const shapes = new Map(yield* findShapes(clients.txn.snapshot()))
  const signal = yield* Effect.abortSignal
  const ofReferences = yield* onFile(directory, async () =>
    (await import("./repairReferences.ts")).repairReferences(store, shapes, signal)
  )
  return [...ofIndexes, ...ofReferences]
}, Effect.scoped)
