/**
 * A Next.js application (`deployed/`) is deployed and rolled back under load, on one directory. `hunt` runs it; alone it is
 * `bun test tests/product/frameworks/deploy.hunt.test.ts`.
 *
 *    version 1 ─▶ 1, while 2 is built ─▶ 1 and 2 ─▶ 2 ─▶ 2 and 1 ─▶ 1
 *
 * Each stop ends the process that owns the directory, so the other one takes it over while it answers requests.
 */
import { expect, test } from "bun:test"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { awaitCondition } from "@reefkv/node/testing"
import { newDirectory } from "./checks.ts"
import { chapterFiles } from "./guide.ts"
import { ask, checkUser, type Instance, Load, limit, windowMs } from "./Load.ts"
import { buildTimeoutMs, canInstall, type Files, next, nextConfig, Workshop } from "./Workshop.ts"

/** A phase lasts until both have happened. */
const phase = { requests: 300, occurrences: 3 }

const source = (name: string): string => readFileSync(join(import.meta.dir, "deployed", name), "utf8")

/** The application starts and stops as the guide says. */
const application = (version: number): Files => ({
  ...nextConfig({ output: "standalone" }),
  "instrumentation.ts": chapterFiles("Next.js")["instrumentation.ts"],
  "lib/lifetime.ts": chapterFiles("Next.js")["lib/lifetime.ts"],
  "lib/database.js": source("database.js"),
  "lib/users.js": source(`users${version}.js`),
  "app/api/route.js": source("route.js")
})

const from = (first: number, length: number): Array<number> => Array.from({ length }, (_, at) => first + at)
const ascending = (numbers: ReadonlyArray<number>): Array<number> => numbers.toSorted((a, b) => a - b)

const expectExactLimits = ({ limited }: Load, durationMs: number): void => {
  const customers = [...limited].filter(([name]) => name !== "window").map(([, answers]) => answers)
  for (const answers of customers) {
    expect(ascending(answers.map(({ count }) => count))).toEqual(from(1, answers.length))
    expect(answers.filter(({ isAllowed }) => isAllowed)).toHaveLength(Math.min(limit, answers.length))
  }
  // Each window counts up from 1, so no count is more frequent than the one before it.
  const counts = (limited.get("window") ?? []).map(({ count }) => count)
  const frequencies = from(1, Math.max(...counts)).map((count) => counts.filter((one) => one === count).length)
  expect(frequencies).toEqual(ascending(frequencies).reverse())
  const [windows = 0] = frequencies
  expect(windows).toBeGreaterThan(1)
  expect(windows).toBeLessThanOrEqual(durationMs / windowMs + 1)
  const all = customers.flat()
  const allowed = all.filter(({ isAllowed }) => isAllowed).length
  console.log(
    `limit: ${customers.length} customers, ${allowed} of ${all.length} requests allowed; ${windows} windows of a short counter`
  )
}

const deployAndRollBack = async (workshop: Workshop, load: Load): Promise<void> => {
  const env = { DATA_DIR: newDirectory(workshop) }
  const instances: Array<Instance> = []
  const occurrences = () =>
    instances
      .flatMap(({ process }) => process.lines.flatMap(({ text }) => /^occurrence (\d+)$/.exec(text)?.[1] ?? []))
      .map(Number)
  const build = async (version: number): Promise<string> => {
    workshop.begin(application(version))
    await workshop.build([next, "build"], env)
    return join(workshop.ship(".next/standalone"), "server.js")
  }
  const start = async (version: 1 | 2, server: string): Promise<Instance> => {
    const instance = { ...(await workshop.serve([server], env)), version }
    instances.push(instance)
    return instance
  }
  const stop = async (instance: Instance): Promise<void> => {
    await load.remove(instance)
    expect(await instance.process.stop()).toMatchObject({ code: 143, stderr: "" })
  }
  const runPhase = async (name: string): Promise<void> => {
    const [requests, ran] = [load.requests + phase.requests, occurrences().length + phase.occurrences]
    await awaitCondition(
      name,
      () => (load.requests >= requests && occurrences().length >= ran) || undefined,
      buildTimeoutMs
    )
    console.log(`${name}: ${load.requests} requests so far, ${load.failures.length} failed`)
    expect(load.failures).toEqual([])
  }

  const older = await build(1)
  const startedMs = performance.now()
  const first = await start(1, older)
  await load.start(first)
  await runPhase("version 1")
  const newer = await build(2)
  await runPhase("version 2 is built")
  const second = await start(2, newer)
  load.add(second)
  await runPhase("versions 1 and 2")
  await stop(first)
  await runPhase("version 2")
  const third = await start(1, older)
  load.add(third)
  await runPhase("rollback, versions 2 and 1")
  await stop(second)
  await runPhase("version 1 again")
  await load.stop()
  expect(load.failures).toEqual([])
  expectExactLimits(load, performance.now() - startedMs)

  // Only version 2 can show that version 1 has kept the plans. It opens the directory anew.
  const expectUsers = async (instance: Instance): Promise<void> => {
    for (const user of load.users) await checkUser(instance, user)
  }
  await expectUsers(third)
  await stop(third)
  const seconds = ascending(occurrences())
  const last = await start(2, newer)
  await expectUsers(last)
  expect(load.olderUpdates).toBeGreaterThan(0)
  const visits = load.users.reduce((sum, user) => sum + user.visits, 0)
  console.log(
    `users: all ${load.users.length} are right in both versions, with ${visits} visits; ${load.olderUpdates} updates by version 1 kept a plan`
  )

  expect(seconds).toEqual(from(seconds[0] ?? 0, seconds.length))
  expect(await ask(last, "runs", { seconds })).toEqual(seconds.map(() => 1))
  console.log(`job: ${seconds.length} occurrences without a gap, each started once and committed once`)
  await stop(last)
}

test.skipIf(!canInstall)(
  "a deploy and a rollback under load fail no request and lose nothing (on Linux x64)",
  async () => {
    const workshop = new Workshop()
    const load = new Load()
    try {
      await deployAndRollBack(workshop, load)
    } finally {
      await load.stop()
      await workshop.remove()
    }
  },
  2 * buildTimeoutMs
)
