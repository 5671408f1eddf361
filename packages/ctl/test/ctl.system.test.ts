/** Runs the tool against one scheduler and one store in this process, both with memory engines. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test"
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { connect } from "@reefkv/client"
import type { StoreServerOptions } from "@reefkv/server"
import { Effect, Exit, Scope } from "effect"
import { startClusterIn } from "./support/cluster.ts"
import { runAt } from "./support/runCtl.ts"

const directory = mkdtempSync(join(tmpdir(), "reefkv-ctl-"))
const file = join(directory, "value")
afterAll(() => rmSync(directory, { recursive: true }))

const scope = Scope.makeUnsafe()
let pd = ""
let storeId = 0

const startCluster = (options: Partial<StoreServerOptions> = {}) => startClusterIn(scope, options)

beforeAll(async () => {
  ;({ address: pd, storeId } = await startCluster())
})
afterAll(() => Effect.runPromise(Scope.close(scope, Exit.void)))

const run = (...args: ReadonlyArray<string>) => runAt(pd, ...args)
const json = async (...args: ReadonlyArray<string>): Promise<unknown> => {
  const lines = await run("--json", ...args)
  return typeof lines === "string" ? lines : JSON.parse(lines.join("\n"))
}

describe("keys and values", () => {
  test("put, get, scan and delete, in text, hex and escapes", async () => {
    expect(await run("put", "city/delft", "Delft")).toEqual(["stored"])
    writeFileSync(file, Buffer.from("a\nb\xff", "latin1"))
    expect(await run("put", "0x00ff", "--file", file)).toEqual(["stored"])
    expect(await run("put", "city/zürich", "Zürich", "--ttl", "1000")).toEqual(["stored"])
    expect(await run("get", "city/delft")).toEqual(["Delft"])
    expect(await run("get", "\\000\\377")).toEqual(["a\\nb\\377"])
    expect(await run("get", "city/zürich")).toEqual(["Zürich"])
    expect(await run("scan", "--prefix", "city/")).toEqual(["city/delft\tDelft", "city/zürich\tZürich"])
    expect(await run("scan", "--reverse", "--keys-only", "--limit", "2")).toEqual(["city/zürich", "city/delft"])
    expect(await run("scan", "--start", "0x00", "--end", "a")).toEqual(["\\000\\377\ta\\nb\\377"])
    expect(await json("get", "0x00ff")).toEqual({ key: null, key_hex: "00ff", value: null, value_hex: "610a62ff" })
    expect(await json("scan", "--prefix", "city/d")).toEqual({
      key: "city/delft",
      key_hex: "636974792f64656c6674",
      value: "Delft",
      value_hex: "44656c6674"
    })
    expect(await run("delete", "city/delft")).toEqual(["deleted"])
    expect(await run("get", "city/delft")).toBe("CtlError: there is no value for city/delft")
  })

  test("put stores a value as given, byte for byte, and get prints it", async () => {
    const values = [
      "0x6162",
      "0xzz",
      "a\\nb",
      "C:\\temp\\new",
      "\\",
      " a ",
      "",
      "two\nlines\t",
      "Zürich",
      '{"a":"\\u00e9"}'
    ]
    for (const value of values) {
      expect(await run("put", "as-given", value)).toEqual(["stored"])
      expect(await run("get", "as-given")).toEqual([value])
    }
    expect(await run("put", "as-given", "--", "--file")).toEqual(["stored"])
    expect(await run("get", "as-given")).toEqual(["--file"])
  })

  test("--file stores and returns any bytes", async () => {
    const every = Buffer.from(Array.from({ length: 256 }, (_, i) => i))
    writeFileSync(file, every)
    expect(await run("put", "binary", "--file", file)).toEqual(["stored"])
    rmSync(file)
    expect(await run("get", "binary", "--file", file)).toEqual(["256 bytes written"])
    expect(readFileSync(file)).toEqual(every)
    expect(await run("put", "binary")).toContain("MissingArgument")
    expect(await run("put", "binary", "v", "--file", file)).toContain("UnexpectedArgument")
    expect(await run("put", "binary", "--file", join(directory, "absent"))).toContain("absent")
  })

  test("export and import, backup and restore keep raw keys with any bytes and their TTLs", async () => {
    const { address } = await startCluster()
    for (const [key = "", ...value] of [
      ["a", "1"],
      ["0x00ff", "2"],
      ["b", "3", "--ttl", "1000"]
    ]) {
      await runAt(address, "put", key, ...value)
    }
    const lines = await runAt(address, "export")
    const exported = String(lines).split("\n")
    expect(exported.map((line) => JSON.parse(line))).toEqual([
      { key_hex: "00ff", value: "2" },
      { key: "a", value: "1" },
      { key: "b", value: "3", expires_at: expect.any(Number) }
    ])
    expect(await runAt(address, "export", "--prefix", "a")).toEqual(['{"key":"a","value":"1"}'])
    expect(await runAt(address, "backup", join(directory, "raw"))).toEqual([
      expect.stringMatching(
        /^3 keys, .*\nRaw keys have no versions: each is as it was when it was read.\nLeft out: the cluster's settings, .*$/
      )
    ])

    const restored = await startCluster()
    expect(await runAt(restored.address, "restore", join(directory, "raw"))).toBeArray()
    const imported = await startCluster()
    writeFileSync(file, `${exported.join("\n")}\n`)
    expect(await runAt(imported.address, "import", file)).toEqual(["3 keys stored"])
    for (const to of [restored, imported]) {
      expect(await runAt(to.address, "scan")).toEqual(["\\000\\377\t2", "a\t1", "b\t3"])
      await using db = await connect(to.address)
      expect(await db.getTtl("b")).toBeWithin(900, 1_001)
      expect(await db.getTtl("a")).toBe(Number.POSITIVE_INFINITY)
    }
    writeFileSync(file, '{"key":"c","value":"4"}\n{"key":"d"}\n')
    expect(await runAt(imported.address, "import", file)).toMatch(
      /line 2: value must be a string, but is missing\. 0 keys before it/
    )

    const withoutTtl = await startCluster({ apiVersion: "V1", status: { host: "127.0.0.1", port: 0 } })
    expect(await runAt(withoutTtl.address, "restore", join(directory, "raw"))).toMatch(/can expire: start the stores/)
  }, 120_000)

  test("invalid keys are rejected before a request is sent", async () => {
    for (const key of ["0x1", "0xzz", "a\\q"]) expect(await run("get", key)).toMatch(/^(InvalidValue|ShowHelp)/)
    expect(await run("get", "")).toContain("the key is empty")
  })
})

describe("a cluster with API V2", () => {
  const status = { host: "127.0.0.1", port: 0 }

  test("keys belong to the keyspace DEFAULT, unless --keyspace names another one", async () => {
    const { address } = await startCluster({ apiVersion: "V2", status })
    const at = (...args: ReadonlyArray<string>) => runAt(address, ...args)
    expect(await at("put", "city/delft", "Delft")).toEqual(["stored"])
    expect(await at("get", "city/delft")).toEqual(["Delft"])
    expect(await at("scan")).toEqual(["city/delft\tDelft"])
    await fetch(`http://${address}/pd/api/v2/keyspaces`, { method: "POST", body: JSON.stringify({ name: "other" }) })
    expect(await at("--keyspace", "other", "get", "city/delft")).toContain("there is no value")
    expect(await at("--keyspace", "nowhere", "get", "city/delft")).toContain('no keyspace "nowhere"')
    const [split] = await at("split", "m")
    expect(String(split).split("\n")[1]).toMatch(/ m /)
    const regionOf = async (key: string) => JSON.parse(String(await at("--json", "region-for-key", key))).id
    expect(await regionOf("m")).not.toBe(await regionOf("l"))
    expect(await at("delete", "city/delft")).toEqual(["deleted"])
  })

  test("gc moves the safe point; a store without transactions refuses", async () => {
    const { address } = await startCluster({ apiVersion: "V2" })
    expect(await runAt(address, "--keyspace", "DEFAULT", "gc", "--keep-minutes", "0")).toEqual([
      expect.stringMatching(/^the safe point is \d+; the stores delete/)
    ])
    const rawOnly = await startCluster({ apiVersion: "V1TTL" })
    expect(await runAt(rawOnly.address, "gc", "--keep-minutes", "10")).toMatch(/^KvError: .*serves raw requests only/)
  })

  test("versions shows what a store has of a transactional key", async () => {
    const { address } = await startCluster({ apiVersion: "V2", status })
    await using db = await connect(address, { apiVersion: "V2" })
    await db.transaction((txn) => txn.put("k", "old"))
    await db.transaction((txn) => txn.put("k", "new"))
    await db.transaction((txn) => txn.delete("k"))
    const [found] = await runAt(address, "--json", "versions", "k")
    expect(JSON.parse(String(found))).toMatchObject({
      lock: null,
      versions: [{ type: "delete" }, { type: "put", value: "new" }, { type: "put", value: "old" }]
    })
    expect(await runAt(address, "versions", "absent")).toEqual(["not locked; no versions"])
  })

  test("with --keyspace, API V2 is used without asking a status port", async () => {
    const { address } = await startCluster({ apiVersion: "V2" })
    expect(await runAt(address, "--keyspace", "DEFAULT", "put", "k", "v")).toEqual(["stored"])
    expect(await runAt(address, "--keyspace", "DEFAULT", "get", "k")).toEqual(["v"])
  })
})

describe("the cluster", () => {
  test("status names what is wrong, and fails", async () => {
    const [text = ""] = await run("status")
    expect(String(text).split("\n")).toEqual([
      "warning   3 replicas need 3 stores, and there is 1",
      "          Start 2 more stores, or lower max-replicas.",
      "",
      expect.stringMatching(/^stores {4}1 of 1 send heartbeats, /),
      expect.stringMatching(/^regions {3}1, .* 3 replicas of each wanted$/),
      expect.stringMatching(/^machines {2}1\b/)
    ])
    expect(await json("status")).toMatchObject({
      is_well: false,
      problems: [{ severity: "warning", text: "3 replicas need 3 stores, and there is 1" }],
      stores: { count: 1, alive: 1 }
    })
  })

  test("ready asks one process, and fails if it cannot do its work", async () => {
    expect(await run("ready")).toEqual(["ready"])
    const body = { ready: false, reasons: ["the disk is full"] }
    const store = Bun.serve({ port: 0, hostname: "127.0.0.1", fetch: () => Response.json(body, { status: 503 }) })
    expect(await run("ready", `127.0.0.1:${store.port}`)).toEqual(["not ready: the disk is full"])
    await store.stop(true)
    expect(await run("ready", `127.0.0.1:${store.port}`)).toBe(
      `CtlError: no answer from 127.0.0.1:${store.port}: is a store's status port or a scheduler there?`
    )
  })

  test("settings are listed and changed; schedulers are paused and resumed", async () => {
    expect(await run("config", "max-snapshot-count", "7")).toEqual(["The config is updated."])
    expect(await json("config", "max-snapshot-count")).toEqual({ "schedule.max-snapshot-count": 7 })
    expect(await run("config", "max-snapshot-count", "many")).toMatch(/^CtlError: .*must be an integer, got "many"/)
    expect(await run("config", "nonsense")).toMatch(/^CtlError: there is no setting "nonsense"/)
    const isOn = async () =>
      ((await json("schedulers")) as ReadonlyArray<{ name: string; enabled: boolean }>).find(
        ({ name }) => name === "balance-region"
      )?.enabled
    await run("pause", "balance-region")
    expect(await isOn()).toBe(false)
    await run("resume", "balance-region")
    expect(await isOn()).toBe(true)
    expect(await run("pause", "patrol")).toContain("halt-scheduling")
    expect(await run("pause", "nonsense")).toMatch(/^CtlError: there is no scheduler "nonsense"; expected one of /)
  })

  test("remove-store refuses if the data has no other place", async () => {
    expect(await run("remove-store", `${storeId}`)).toMatch(/^CtlError: store \d+ is the only one that is up/)
    expect(await run("remove-store", "99")).toBe("CtlError: store 99 not found")
  })

  test("a negative count is an invalid argument", async () => {
    for (const args of [
      ["regions", "--limit=-1"],
      ["scan", "--limit=-1"],
      ["put", "k", "v", "--ttl=-1"],
      ["gc", "--keep-minutes=-1"],
      ["raft", "log", "2", "--last=-1"],
      ["raft", "log", "2", "--from=-1"]
    ]) {
      expect(await run(...args)).toMatch(/^(InvalidValue|ShowHelp)/)
    }
  })

  test("export and scan reject a prefix together with a start or an end", async () => {
    for (const command of ["export", "scan"]) {
      for (const bound of ["--start", "--end"]) {
        expect(await run(command, "--prefix", "a", bound, "b")).toEndWith("prefix cannot be combined with start or end")
      }
    }
  })

  test("consistency-check says nothing of equal data if no region was checked", async () => {
    // This store has no status port, so its hashes cannot be read.
    const [text] = await runAt((await startCluster()).address, "consistency-check")
    expect(text).toContain("unchecked")
    expect(text).not.toContain("the same data")
  })

  test("config rejects values that would damage the cluster, by the names that it lists", async () => {
    expect(await run("config", "max-replicas", "0")).toBe(
      "CtlError: max-replicas must be an integer of at least 1, got 0"
    )
    // A setting that was never changed follows this one; one that was changed does not.
    await run("config", "max-store-down-time", "5m")
    expect(await run("config", "store-unhealthy-ms")).toEqual([expect.stringMatching(/ 300000$/)])
    expect(await run("config", "store-unhealthy-ms", "10m")).toMatch(
      /^CtlError: store-disconnected \(\d+s\), store-unhealthy \(10m\) and max-store-down \(5m\) must rise in this order$/
    )
    expect(await run("config", "tso-save-interval-ms", "100000h")).toBe(
      "CtlError: tso-save-interval must be at most 1m, got 100000h"
    )
    expect(await run("config", "id-reserve-step", String(Number.MAX_SAFE_INTEGER))).toContain("must be at most")
    expect(await run("config", "evict-leader-stores", '["a",null,-1]')).toContain("must be store ids")
  })

  test("the HTTP API rejects an unknown scheduler and an unknown state of stores", async () => {
    const removed = await fetch(`http://${pd}/pd/api/v1/schedulers/balance-regoin-scheduler`, { method: "DELETE" })
    expect(removed.status).toBe(404)
    expect((await fetch(`http://${pd}/pd/api/v1/stores?state=Up`)).status).toBe(400)
  })

  test("stores", async () => {
    const lines = await run("stores")
    const [head, row] = String(lines[0]).split("\n")
    expect(head).toStartWith("ID  ADDRESS")
    expect(row).toContain("Up")
    expect(await json("stores")).toMatchObject([{ store: { id: storeId, state_name: "Up" } }])
    expect(await json("store", `${storeId}`)).toMatchObject({ store: { id: storeId } })
    expect(await run("store", "99")).toContain("99")
  })

  test("regions are split, listed, and found by id and key", async () => {
    const [made] = await run("split", "m", "t")
    const rows = String(made).split("\n")
    expect(rows.length).toBe(4)
    expect(rows[1]).toContain("-∞")
    expect(rows[3]).toContain("+∞")
    const all = await json("regions")
    expect(all).toMatchObject([{ end_key: "6D" }, { start_key: "6D", end_key: "74" }, { start_key: "74" }])
    const middle = (all as ReadonlyArray<{ id: number }>)[1]?.id
    expect(await json("region-for-key", "m")).toMatchObject({ id: middle, start_key: "6D" })
    expect(await json("region-for-key", "0x73FF")).toMatchObject({ id: middle })
    expect(await json("region", `${middle}`)).toMatchObject({ id: middle })
    expect(String((await run("regions"))[0])).toMatch(/m +t +v\d+\/c1 +store \d+/)
    expect(await run("region", "424242")).toBe("CtlError: there is no region 424242")
  })

  test("operators: a rejection shows the scheduler's message", async () => {
    expect(await run("operators")).toEqual(["no operators are running"])
    const region = (await json("region-for-key", "a")) as { id: number }
    expect(await run("transfer-leader", `${region.id}`, "99")).toMatch(/^CtlError: .*99/)
    expect(await run("add-peer", "424242", `${storeId}`)).toMatch(/^CtlError: .*424242/)
    expect(await run("remove-peer", `${region.id}`, "99")).toMatch(/^CtlError: /)
    expect(await run("scatter", "424242")).toMatch(/^CtlError: /)
  })
})

test("exit codes: 3 without an answer, 2 for invalid arguments", () => {
  const main = join(import.meta.dir, "../../../apps/ctl/src/main.ts")
  const exit = (...args: ReadonlyArray<string>) => {
    const { exitCode, stderr } = Bun.spawnSync(["bun", main, ...args])
    return { exitCode, stderr: stderr.toString() }
  }
  expect(exit("--pd", "127.0.0.1:1", "stores")).toMatchObject({
    exitCode: 3,
    stderr: expect.stringContaining("error: no answer")
  })
  expect(exit("store", "x").exitCode).toBe(2)
}, 120_000)
