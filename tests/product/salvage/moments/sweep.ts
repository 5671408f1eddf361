/** Selects the cases, runs them, and prints the results. main.ts starts it with the library of disk.c, and lists its flags. */
import { join } from "node:path"
import { parseArgs } from "node:util"
import { inPart } from "../../../../scripts/hunt/part.ts"
import { parseSeed, seedOr } from "../../../../scripts/testSeed.ts"
import { parseOrExit, refuse } from "../../sweepArguments.ts"
import { someOf } from "../damages.ts"
import { type Case, casesOf, tryCase } from "./cases.ts"
import { exitNow } from "./disk.ts"
import { sqlitePageKinds } from "./pages.ts"
import { tasks } from "./tasks.ts"

const [text, flag] = [{ type: "string" }, { type: "boolean" }] as const
const options = { sample: text, seed: text, list: flag, verbose: flag }
const { positionals, seed, values } = parseOrExit(join(import.meta.dir, "main.ts"), () => {
  const { positionals, values } = parseArgs({ allowPositionals: true, options })
  if (!/^[1-9]\d*$/.test(values.sample ?? "1")) throw new Error(`--sample must be at least 1, got ${values.sample}`)
  return { positionals, values, seed: parseSeed(values.seed) ?? seedOr(1) }
})
const [scratch, ...names] = positionals as [string, ...Array<string>]

const selects = (wanted: ReadonlyArray<string>, name: string): boolean => {
  const parts = name.split("/")
  return wanted.length <= parts.length && wanted.every((part, i) => part === "*" || part === parts[i])
}

/** `name` can also be the beginning of a case's name. */
const isSelected = (name: string): boolean =>
  names.length === 0 || names.some((wanted) => selects(wanted.split("/").slice(0, name.split("/").length), name))

const rowOf = ({ name }: Case): string => name.replace(/\/\d+$/, "")

const selectedCases = async (): Promise<ReadonlyArray<Case>> => {
  const all: Array<Case> = []
  for (const task of tasks) {
    for (const engine of task.engines)
      if (isSelected(`${task.name}/${engine}`)) all.push(...(await casesOf(scratch, task, engine)))
  }
  const unknown = names.filter((wanted) => !all.some(({ name }) => selects(wanted.split("/"), name)))
  if (unknown.length > 0) refuse(`no case is named ${unknown.join(" or ")}; --list prints the names`)
  return all.filter(({ name }) => isSelected(name))
}

const sampleOf = (all: ReadonlyArray<Case>): ReadonlyArray<Case> => {
  const count = Number(values.sample ?? all.length)
  const rows = [...Map.groupBy(all, rowOf).values()]
  const sample = new Set(rows.flatMap((row, i) => someOf(row, count, seed * rows.length + i)))
  for (const kind of names.length === 0 ? sqlitePageKinds : []) {
    const losing = all.filter(({ accident, moment }) => accident.name === "lost-write" && moment.page === kind)
    if (losing.length === 0) throw new Error(`no task writes a page of the kind "${kind}"`)
    if (!losing.some((one) => sample.has(one))) sample.add(someOf(losing, 1, seed)[0]!)
  }
  return all.filter((one) => sample.has(one))
}

/** An error that nothing catches would end a real process. */
const crashes: Array<string> = []
for (const event of ["uncaughtException", "unhandledRejection"])
  process.on(event, (error) => crashes.push(`the process would end: ${error?.stack ?? error}`))

const { TEST_CHECKOUT } = process.env
const command = `${TEST_CHECKOUT ? `TEST_CHECKOUT=${TEST_CHECKOUT} ` : ""}bun tests/product/salvage/moments/main.ts`

const outcomeOf = async (one: Case): Promise<string> => {
  const { at, file, page, size, type } = one.moment
  const title = `${one.name}, ${type} of ${file}${size > 0 ? ` at ${at}` : ""}${page ? ` (${page})` : ""}`
  const faults: Array<string> = []
  const outcome = values.list ? "listed" : await tryCase(scratch, one).catch((error) => void faults.push(error.message))
  faults.push(...crashes.splice(0))
  if (faults.length > 0) console.log(`FAILED ${title}: ${faults.join("; ")}\n  ${command} ${one.name}`)
  else if (values.list || values.verbose) console.log(`${title}: ${outcome}`)
  return faults.length > 0 ? "failed" : outcome!
}

const sweep = async (): Promise<boolean> => {
  const all = await selectedCases()
  const chosen = inPart(sampleOf(all))
  let failures = 0
  for (const [row, cases] of Map.groupBy(chosen, rowOf)) {
    const counts = new Map<string, number>()
    for (const one of cases) {
      const outcome = await outcomeOf(one)
      counts.set(outcome, (counts.get(outcome) ?? 0) + 1)
    }
    failures += counts.get("failed") ?? 0
    console.log(`${row}: ${Array.from(counts, ([outcome, count]) => `${count} ${outcome}`).join(", ")}`)
  }
  const { system, user } = process.cpuUsage()
  const result = values.list && failures === 0 ? "none was run" : `${failures} failed`
  console.log(`${chosen.length} of ${all.length} cases, ${result}, ${Math.round((user + system) / 1e6)} s of CPU`)
  return failures === 0
}

exitNow((await sweep().catch(console.error)) ? 0 : 1)
