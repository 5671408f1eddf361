/** A preload for `bun test`, which appends the CPU time and the duration of each test file to the file TEST_TIMES. */
import { afterAll } from "bun:test"
import * as fs from "node:fs"
import { relative } from "node:path"
import { plugin } from "bun"
import { root } from "./tiers.ts"
import { lineOf } from "./times.ts"

// Taken before a test can replace them.
const { appendFileSync, readFileSync } = fs
const { nanoseconds } = Bun
const cpuUsage = process.cpuUsage.bind(process)
const target = process.env["TEST_TIMES"] ?? ""

const ticksPerSecond = 100

/** Linux adds the time of a child, and of its descendants, when its end is awaited: `cutime` and `cstime` in proc(5). */
const childSeconds = (): number => {
  if (process.platform !== "linux") return 0
  const stat = readFileSync("/proc/self/stat", "utf8")
  const [user, system] = stat
    .slice(stat.lastIndexOf(")") + 2)
    .split(" ")
    .slice(13)
  return (Number(user) + Number(system)) / ticksPerSecond
}

const clocks = () => {
  const { system, user } = cpuUsage()
  return { cpuSeconds: (user + system) / 1e6 + childSeconds(), seconds: nanoseconds() / 1e9 }
}

let current: (ReturnType<typeof clocks> & { readonly path: string }) | undefined

const endFile = (): void => {
  if (current === undefined) return
  const { cpuSeconds, seconds } = clocks()
  const file = relative(root, current.path).replaceAll("\\", "/")
  const times = { cpuSeconds: cpuSeconds - current.cpuSeconds, seconds: seconds - current.seconds, file }
  appendFileSync(target, lineOf(times))
  current = undefined
}

// Without `--parallel`, the hooks of a preload run only once for all files. So a file also ends when the next one loads.
afterAll(endFile)
plugin({
  name: "times",
  setup: (build) => {
    build.onResolve({ filter: /\.test\.tsx?$/ }, ({ path }) => {
      if (path !== Bun.main || path === current?.path) return undefined
      endFile()
      current = { ...clocks(), path }
      return undefined
    })
  }
})
