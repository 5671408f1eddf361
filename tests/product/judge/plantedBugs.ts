/** Bugs that the judge must find. Each takes out one protection; `rows` is the size at which it shows. */
import type { Mutant } from "../../sim/src/mutants/Mutant.ts"

export const plantedBugs: ReadonlyArray<Omit<Mutant, "what" | "workload"> & { readonly rows: number }> = [
  {
    name: "a loop sees its own writes",
    rows: 140,
    in: "WriteBuffer.set",
    from: "this.history?.keep(id, this.known(id), this.version)"
  },
  {
    name: "writes of one row overtake each other",
    rows: 12,
    in: "WriteQueue.enter",
    from: "!place.isWaiting",
    to: "true"
  },
  {
    name: "calls of a transaction overtake each other",
    rows: 12,
    in: "CallOrder.run",
    from: "this.isInPart",
    to: "true"
  },
  {
    name: "close does not wait for accepted writes",
    rows: 12,
    in: "WriteQueue.until",
    from: "if (isDone() || this.isCutOff) return",
    to: "return"
  },
  {
    name: "a new element inherits from a similar one",
    rows: 12,
    in: "paired",
    from: "[printOf(one, element)]",
    to: "partsOf(one)"
  },
  {
    name: "a spread element does not keep its unknown fields",
    rows: 12,
    in: "splitFields",
    from: "(isSame || isSpread(name))",
    to: "isSame"
  },
  {
    name: "a put strips hidden fields",
    rows: 12,
    in: "mayLackFields",
    from: "!isOpen(node) &&",
    to: "false &&"
  },
  {
    name: "an index misses the rows of an older program",
    rows: 12,
    in: "writeRow",
    from: "edit.added.push(...gaps.map((gap) => gapKeyOf(target, gap, packed)))"
  },
  {
    name: "a sort misses the defaults of old rows",
    rows: 12,
    in: "ColumnReader.tryPick",
    from: "this.mayAddFields",
    to: "false"
  },
  {
    name: "a sort leaves ties unordered",
    rows: 12,
    in: "comparePositions",
    from: "compareBytes(a.key, b.key)",
    to: "0"
  },
  { name: "a serial id is used again", rows: 12, in: "createRow", from: "storeLastId(txn, collection, id)" },
  { name: "expiry runs during a restore", rows: 12, in: "makeGate", from: "pd.isRestoring?.()", to: "false" },
  {
    name: "a search stores its index",
    rows: 12,
    in: "ReadyIndexes.readyIndex",
    from: "this.shapes.warnings.reportUnused(definition, shape, need)",
    to: "void this.shapes.prepare(definition)"
  }
]

/** Each bug must show with one of the seeds from 1 to this one. */
export const plantedSeedsMax = 20
