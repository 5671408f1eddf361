/** Starts the playground as a user does, and has the tests that run in several variants. */
import { expect, test } from "bun:test"
import { existsSync, mkdirSync, readdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { connect } from "@reefkv/client"
import { makeWorkplace, type RealProcess, type Workplace } from "@reefkv/node/testing"

export const testTimeoutMs = 120_000
const keys = 300

/** A small data set, a directory for temporary files that the test can inspect, and any free port. */
export const preparedWorkplace = (): Workplace & { readonly data: string; readonly temporary: string } => {
  const workplace = makeWorkplace()
  const data = join(workplace.directory, "data.tsv")
  const temporary = join(workplace.directory, "tmp")
  mkdirSync(temporary)
  const lines = Array.from(
    { length: keys },
    (_, i) => `key/${String(i).padStart(4, "0")}\tvalue ${i} ${"x".repeat(200)}`
  )
  writeFileSync(data, `${lines.join("\n")}\n`)
  return { ...workplace, data, temporary }
}

/** Uses a free port and small regions unless `args` contains these flags, because a flag must not be given twice. */
export const play = (workplace: ReturnType<typeof preparedWorkplace>, ...args: ReadonlyArray<string>): RealProcess => {
  const defaults = [
    ["--port", "0"],
    ["--region-size", "8192"]
  ].flatMap(([flag = "", value = ""]) => (args.includes(flag) ? [] : [flag, value]))
  return workplace.start("playground", [...defaults, ...args], { env: { TMPDIR: workplace.temporary } })
}

export const isAlive = (pid: number): boolean => {
  try {
    process.kill(pid, 0)
    return true
  } catch {
    return false
  }
}
export const childPids = (playground: RealProcess): ReadonlyArray<number> => [
  ...new Set(playground.lines.flatMap(({ text }) => /\(pid (\d+)\)/.exec(text)?.slice(1, 2).map(Number) ?? []))
]
export const schedulerOf = async (playground: RealProcess): Promise<string> =>
  (await playground.waitForLine(/^The cluster is up\. Any TiKV client can connect to (\S+);/))[1] ?? ""

export const testExit = (engine: string, ...how: ReadonlyArray<string>): void =>
  test(
    `${[engine, ...how].join(" ")}: loads, splits, reads back, reports, deletes its files`,
    async () => {
      await using workplace = preparedWorkplace()
      const playground = play(workplace, "--exit", "--engine", engine, "--load", workplace.data, ...how)
      const { code, stderr, lines } = await playground.awaitEnd(testTimeoutMs)
      expect({ code, stderr }).toEqual({ code: 0, stderr: "" })
      const report = lines.join("\n")
      expect(report).toMatch(/^first write accepted \d+ ms after the process started$/m)
      const [, regions] = /^(\d+) regions on 3 stores$/m.exec(report) ?? []
      expect(Number(regions)).toBeGreaterThan(3)
      const rows = lines.flatMap(
        (line) => /^ {2}(\d+) +127\.0\.0\.1:\d+ +127\.0\.0\.1:\d+ +(\d+) +(\d+)$/.exec(line) ?? []
      )
      expect(rows.length).toBe(3 * 4)
      expect(report).toMatch(/^loaded {4}300 keys, 0\.1 MiB, in /m)
      expect(report).toMatch(/^read back 300 keys in .*: every value is as it was written$/m)
      expect(childPids(playground).filter(isAlive)).toEqual([])
      expect(readdirSync(workplace.temporary)).toEqual([])
    },
    testTimeoutMs
  )

export const testSecondStart = (...how: ReadonlyArray<string>): void =>
  test(
    `${how.join("") || "in process"}: SIGTERM stops it, a second start finds the data, SIGINT stops that`,
    async () => {
      await using workplace = preparedWorkplace()
      const directory = join(workplace.directory, "kept", "here")
      const args = ["--data", directory, "--stores", "2", ...how]
      const first = play(workplace, "--load", workplace.data, ...args)
      await schedulerOf(first)
      expect(await first.stop("SIGTERM")).toMatchObject({ code: 0, stderr: "" })
      expect(childPids(first).filter(isAlive)).toEqual([])
      expect(childPids(first)).toHaveLength(how.length === 0 ? 0 : 3)
      const second = play(workplace, "--load", "none", ...args)
      await using kv = await connect(await schedulerOf(second))
      const found = await kv.scan({ prefix: "key/" }).toArray()
      expect(found).toHaveLength(keys)
      expect(await second.stop("SIGINT")).toMatchObject({ code: 0, stderr: "" })
      expect(childPids(second).filter(isAlive)).toEqual([])
      expect(existsSync(join(directory, "store-1", "data.db"))).toBe(true)
      expect(readdirSync(workplace.temporary)).toEqual([])
    },
    testTimeoutMs
  )
