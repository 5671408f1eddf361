/** The requests and the bytes of an archive, beside another checkout. Each measurement has its own process (costsProgram.ts). */
import { resolve } from "node:path"
import { ownRoot } from "../cluster/reefkv.ts"
import type { Cell } from "../report.ts"

/** The first three are requests of the writer. */
export type Usage = Record<"create" | "list" | "read" | "restore" | "objects" | "megabytes", number>

/** `counts` are the rows of the base, the seconds of writing, and the rows of each write. The goals are the project's. */
const loads = [
  {
    part: "bytes",
    name: "20,000 orders in a base, and as many in the log",
    counts: [20_000, 400, 50],
    figures: [["megabytes", "MB", "ratio at most 0.5"]]
  },
  {
    part: "day",
    name: "a day of one write a second",
    // It ends just before the next base, where a restore needs most.
    counts: [1_000, 86_390, 1],
    figures: [
      ["restore", "requests of a restore", "at most 1,000"],
      ["create", "uploads", ""],
      ["list", "lists", ""],
      ["read", "reads", ""],
      ["objects", "objects", ""],
      ["megabytes", "MB", "ratio at most 0.5"]
    ]
  }
] as const

export const costParts = loads.map(({ part }) => part)

const measure = async (root: string, counts: ReadonlyArray<number>): Promise<Usage> => {
  const program = resolve(root, "bench/src/backup/costsProgram.ts")
  const child = Bun.spawn([process.execPath, program, root, ...counts.map(String)], { stdout: "pipe" })
  const [text, code] = await Promise.all([new Response(child.stdout).text(), child.exited])
  if (code !== 0) throw new Error(`the measurement of ${root} ended with ${code}`)
  return JSON.parse(text)
}

export const measureCosts = async (parts: ReadonlyArray<string>, against: string | undefined) => {
  const rows: Array<ReadonlyArray<Cell>> = []
  for (const { counts, figures, name } of loads.filter(({ part }) => parts.includes(part))) {
    const own = await measure(ownRoot, counts)
    const other = against === undefined ? undefined : await measure(resolve(against), counts)
    for (const [field, what, goal] of figures) {
      rows.push([`${name}: ${what}`, own[field], other && own[field] / other[field], goal])
      if (other !== undefined) rows.push(["  the other checkout", other[field]])
    }
  }
  return rows
}
