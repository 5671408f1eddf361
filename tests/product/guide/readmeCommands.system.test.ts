/**
 * Runs each command of the repository's README. Added flags and variables only shorten a command, or give it a free port and
 * a temporary directory, because a developer's own cluster may run on this machine.
 */
import { afterEach, expect, test } from "bun:test"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { connect } from "@reefkv/client"
import { awaitCondition, makeWorkplace, type RealProcess, spawnProcess } from "@reefkv/node/testing"
import { packageManager } from "../../../package.json"
import { clusterRuntime } from "../../../scripts/runTests.ts"
import { gitInstalls, readmeCommands, readmeToml, runExample, wordsOf } from "../readmeCommands.ts"

type Start = (flags?: string, env?: Record<string, string>, files?: Record<string, string>) => RealProcess

const timeoutMs = 300_000
const root = join(import.meta.dir, "../../..")
const tested = new Set<string>()
const started: Array<RealProcess> = []

afterEach(async () => {
  for (const one of started.splice(0).reverse()) await one.stop()
}, timeoutMs)

/** `use` gets a function for each command, and must call them all. */
const testCommands = (commands: ReadonlyArray<string>, use: (...starts: Array<Start>) => Promise<void>): void => {
  for (const command of commands) tested.add(command)
  const starts = commands.map(
    (name): Start =>
      (flags = "", env = {}, files = {}) => {
        const [main, ...args] = wordsOf(`${name} ${flags}`.trim()).map((word) => files[word] ?? word)
        // The other commands end after seconds, before the compiler's work would pay off.
        const runtime = name === "bun start" ? {} : clusterRuntime
        const child = spawnProcess({ name, main, args, env: { ...runtime, ...env }, cwd: root })
        started.push(child)
        return child
      }
  )
  test(
    commands.join("; "),
    async () => {
      await use(...starts)
      expect(started.map(({ name }) => name)).toEqual([...commands])
    },
    timeoutMs
  )
}

const stdoutOf = async (child: RealProcess): Promise<string> => {
  const { code, lines } = await child.awaitEnd(timeoutMs)
  expect(code, lines.join("\n")).toBe(0)
  return child.lines.flatMap(({ from, text }) => (from === "stdout" ? [text] : [])).join("\n")
}

test("the tested commands are those of the README", () => {
  // mainReadme.system.test.ts runs `npx reefkv start` with the example, and `.ci/run` is what runs this file.
  const elsewhere = [...Object.values(gitInstalls), runExample, "npx reefkv start", ".ci/run"]
  expect([...readmeCommands].sort()).toEqual([...tested, ...elsewhere].sort())
})

const onPlayground = [
  "bun start",
  "bun run ctl status",
  "bun run ctl get city/NZ/Gore/087744",
  'bun run ctl sql "select city, country from demo_cities join demo_countries using (code) order by population desc limit 5"'
]
testCommands(onPlayground, async (start, status, get, sql) => {
  const playground = start("--port 0")
  const [up, address] = await playground.waitForLine(
    /^The cluster is up\. Any TiKV client can connect to (\S+);.*/,
    timeoutMs
  )
  // All commands start at once, and each has one attempt.
  const [ofStatus, ofGet, ofSql, dashboard] = await Promise.all([
    ...[status, get, sql].map((command) => stdoutOf(command("", { REEFKV_PD: address }))),
    fetch(`http://${address}/dashboard/`)
  ])
  expect(ofStatus).toMatch(/regions/)
  expect(JSON.parse(ofGet)).toMatchObject({ name: "Gore", country: "NZ" })
  expect(ofSql).toMatch(/^Shanghai +China$/m)
  expect(dashboard.status).toBe(200)
  // Neither Bun nor the install adds a line to the answers.
  const errors = await Promise.all(started.slice(1).map(async ({ ended }) => (await ended).stderr))
  expect(errors).toEqual(["", "", ""])
  const lines = playground.lines.map(({ text }) => text)
  const beforeUp = lines.slice(0, lines.indexOf(up)).join("\n")
  expect(beforeUp).toMatch(/^read back 135,?233 keys .* every value is as it was written$/m)
  expect(beforeUp).toMatch(/^\d{2,} regions on 3 stores$/m)
  expect(await playground.stop("SIGINT")).toMatchObject({ code: 0 })
})

testCommands(["bun start --config reefkv.toml"], async (start) => {
  await using workplace = makeWorkplace()
  const file = join(workplace.directory, "reefkv.toml")
  writeFileSync(file, readmeToml)
  const output = await stdoutOf(start("--port 0 --load none --exit", {}, { "reefkv.toml": file }))
  expect(output).toContain("starting 3 stores with the engine rocksdb, in ")
  expect(output).toContain("first write accepted")
})

const byHand = [
  "bun run scheduler --schedule.max-replicas 1",
  "bun run store",
  "bun run ctl split m",
  "bun run ctl regions"
]
testCommands(byHand, async (startScheduler, startStore, split, regions) => {
  await using workplace = makeWorkplace()
  const placeOf = (name: string) => ({
    REEFKV_SERVER_ADDR: "127.0.0.1:0",
    REEFKV_STORAGE_DATA_DIR: join(workplace.directory, name)
  })
  const scheduler = startScheduler("", placeOf("scheduler"))
  const [, address] = await scheduler.waitForLine(/listening on (\S+)/)
  const store = startStore(`--pd.endpoints ${address} --server.status-addr 127.0.0.1:0`, placeOf("store"))
  await store.waitForLine(/listening on/)
  const twoRegions = /^ *\d+ +-∞ +m .*\n *\d+ +m +\+∞ .*$/m
  expect(await stdoutOf(split("", { REEFKV_PD: address }))).toMatch(twoRegions)
  await awaitCondition("the new region has sent its heartbeat", async () =>
    (await (await fetch(`http://${address}/pd/api/v1/regions`)).json()).count === 2 ? true : undefined
  )
  expect(await stdoutOf(regions("", { REEFKV_PD: address }))).toMatch(twoRegions)
  {
    await using kv = await connect(address)
    await kv.put("tea", "green")
    expect(new TextDecoder().decode(await kv.get("tea"))).toBe("green")
  }
  for (const one of [store, scheduler]) expect(await one.stop("SIGINT")).toMatchObject({ code: 0 })
})

testCommands(["bun run test"], async (start) => {
  expect(await stdoutOf(start("./scripts/tiers.test.ts"))).toMatch(/\n[1-9]\d* passed, 0 failed$/)
})

testCommands(["bun run bench micro"], async (start) => {
  const bench = start("--tiny")
  const tables = await stdoutOf(bench)
  expect(tables).toMatch(/^ +operation +sqlite +rocksdb +memory$/m)
  expect(tables).toMatch(/^[ =?] put, batches of 64( +[\d.]+ +[±>]\d+% +[\d.]+×){3}$/m)
  expect((await bench.ended).stderr).toContain("row 1/11: put, batches of 1")
})

testCommands([`npx -y --allow-scripts=bun ${packageManager}`], async (start) => {
  expect(`bun@${await stdoutOf(start("--version"))}`).toBe(packageManager)
})

for (const [name, path, text] of [
  ["shop", "/", "<h1>Shop"],
  ["chat", "/", "<h1>Chat"],
  ["conduit", "/api/tags", '"tags"']
]) {
  testCommands([`bun run ${name}`], async (start) => {
    const [url] = await start("", { PORT: "0" }).waitForLine(/http:\/\/localhost:\d+/)
    expect(await (await fetch(`${url}${path}`)).text()).toContain(text)
  })
}

testCommands(["bun run jobs"], async (start) => {
  await start().waitForLine(/Ada has paid/)
})
