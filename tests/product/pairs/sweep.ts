/** Runs cases in processes of their own, so that a crash or a hang fails one case and not the sweep. */
import { join } from "node:path"
import { freeAddresses, makeWorkplace, type RealProcess, spawnProcess } from "@reefkv/node/testing"
import { withoutThreads } from "../../../scripts/runTests.ts"
import { type Case, nameOf, needsArchive, needsEmptyDatabase } from "./cases.ts"
import { ways } from "./ways.ts"

/** It only catches a hang, and `waitForLine` scales it. The first case also waits for its database to open. */
const caseTimeoutMs = 180_000

export interface SweepOptions {
  /** How many databases are open at a time. */
  readonly jobs?: number
  readonly onPassed?: (line: string) => void
  readonly onFailed?: (report: string) => void
}

const commandOf = (names: ReadonlyArray<string>): string => {
  const checkout = process.env["TEST_CHECKOUT"]
  return `${checkout ? `TEST_CHECKOUT=${checkout} ` : ""}bun tests/product/pairs/main.ts ${names.join(" ")}`
}

const outputOf = ({ lines, name }: RealProcess): Array<string> =>
  lines.filter(({ from }) => from === "stderr").map(({ text }) => `  ${name}: ${text.slice(0, 1_500)}`)

/** Runs the cases in one new database. Returns the position of the first that fails, with a report. */
const runUntilFailure = async (cases: ReadonlyArray<Case>, { onPassed }: SweepOptions) => {
  await using workplace = makeWorkplace()
  await using stack = new AsyncDisposableStack()
  const started: Array<RealProcess> = []
  const start = (name: string, main: string, args: ReadonlyArray<string>) => {
    const child = spawnProcess({ name, main, args, env: withoutThreads })
    stack.defer(async () => void (await child.kill()))
    started.push(child)
    return child
  }
  const folder = workplace.directory
  const site = {
    folder,
    archive: needsArchive(cases[0]!) ? join(folder, "archive") : undefined,
    hosts: freeAddresses(3)
  }
  const names = cases.map(nameOf)
  let at = 0
  try {
    for (const { args, main, name, ready } of ways[cases[0]!.way].companions?.(site) ?? []) {
      const companion = start(name, main, args)
      if (ready !== undefined) await companion.waitForLine(ready, caseTimeoutMs)
    }
    const worker = start("worker", join(import.meta.dir, "worker.ts"), [JSON.stringify(site), ...names])
    for (; at < cases.length; at++) {
      const [, line] = await worker.waitForLine(new RegExp(`^passed ${at}: (.*)`), caseTimeoutMs)
      const ended = started.find((child) => child !== worker && !child.isRunning())
      if (ended !== undefined) throw new Error(`${ended.name} has ended`)
      onPassed?.(line!)
    }
    return undefined
  } catch (error) {
    const cause = String(error).replace(/^Error: |(?<=;) output:.*/gs, "")
    const lines = [
      `FAILED ${names[at]}: ${cause}`,
      ...started.flatMap(outputOf),
      `Repeat it: ${commandOf([names[at]!])}`
    ]
    return { at, report: lines.join("\n") }
  }
}

/** The cases that share a database. One that needs it empty comes first, and a further such case gets its own. */
const groupsOf = (cases: ReadonlyArray<Case>): Array<Array<Case>> =>
  [...Map.groupBy(cases, (one) => `${one.way} ${needsArchive(one)}`).values()].flatMap((some) => {
    const [first, ...further] = some.filter(needsEmptyDatabase)
    const others = some.filter((one) => !needsEmptyDatabase(one))
    return [first === undefined ? others : [first, ...others], ...further.map((one) => [one])]
  })

/** Returns a report for each case that has failed. */
export const sweep = async (cases: ReadonlyArray<Case>, options: SweepOptions = {}): Promise<Array<string>> => {
  const waiting = groupsOf(cases)
  const reports: Array<string> = []
  const work = async () => {
    for (let group = waiting.shift(); group !== undefined; group = waiting.shift()) {
      const failure = await runUntilFailure(group, options)
      if (failure === undefined) continue
      reports.push(failure.report)
      options.onFailed?.(failure.report)
      if (failure.at + 1 < group.length) waiting.unshift(group.slice(failure.at + 1))
    }
  }
  await Promise.all(Array.from({ length: options.jobs ?? 1 }, work))
  return reports
}
