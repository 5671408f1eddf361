/** Makes the indexes of a salvaged database agree with its rows. Only the rows and entries that a loss touches can differ. */
import { makeKv } from "@reefkv/client/parts"
import { expiriesBetween, packKey, type Range, shapeKey, tuplesWith } from "@reefkv/format/internal"
import { compareIndexes, findNames, sourceLine } from "@reefkv/format/internal/browse"
import { compareBytes, compareEnds, keyInRange, rangesOverlap } from "@reefkv/wire"
import { Effect } from "effect"
import { onFile } from "../CtlError.ts"
import { openDirectory } from "../directory.ts"
import { replaceShape } from "./replaceShape.ts"

/** The ranges are sorted by their starts. */
const isInAny = (ranges: ReadonlyArray<Range>): ((key: Uint8Array) => boolean) => {
  // Without the ranges that are inside another one, the ends are sorted too.
  const outer: Array<Range> = []
  for (const range of ranges) if (outer.length === 0 || compareEnds(range.end, outer.at(-1)!.end) > 0) outer.push(range)
  return (key) => {
    let low = 0
    for (let high = outer.length - 1; low < high; ) {
      const middle = (low + high + 1) >> 1
      if (compareBytes(outer[middle]!.start, key) <= 0) low = middle
      else high = middle - 1
    }
    return keyInRange(key, outer[low]!.start, outer[low]!.end)
  }
}

/** `losses` is sorted and not empty. Returns lines for the user. */
export const repairIndexes = Effect.fnUntraced(function* (directory: string, losses: ReadonlyArray<Range>) {
  const clients = yield* openDirectory(directory)
  const { transaction } = makeKv(clients, async () => {})
  const isTouched = ({ end, start }: Range) => losses.some((loss) => rangesOverlap(loss.start, loss.end, start, end))
  const isSuspect = isInAny(losses)
  const hasLostExpiries = isTouched(expiriesBetween(0, Number.POSITIVE_INFINITY))

  const repair = async (name: string): Promise<ReadonlyArray<string>> => {
    const { examples, faults, repaired, undecided } = await compareIndexes(transaction, name, {
      repair: true,
      // An older shape can name other indexes.
      ...(isSuspect(shapeKey(name)) ? {} : { isSuspect })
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
  return yield* onFile(directory, async () => {
    const lines: Array<string> = []
    for (const name of names) {
      if (name === "" || !(hasLostExpiries || isTouched(tuplesWith(packKey([name]))))) continue
      const shape = shapeKey(name)
      if ((await transaction((txn) => txn.get(shape))) !== undefined) lines.push(...(await repair(name)))
      else if (isSuspect(shape) && (await replaceShape(transaction, name))) {
        lines.push(`${name}: its list of indexes is lost. Call db.indexed before you write, which builds them again`)
      }
    }
    return lines
  })
}, Effect.scoped)
