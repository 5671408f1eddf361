/** Backups of a cluster of real processes that serves writes, restored into another one with another engine. */
import { afterAll, beforeAll, expect, test } from "bun:test"
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { hostname } from "node:os"
import { join } from "node:path"
import { connect, type Kv } from "@reefkv/client"
import { awaitCondition, startCluster, type TestCluster } from "@reefkv/node/testing"
import { runAt } from "../support/runCtl.ts"

const setupMs = 120_000
const keys = 3_000
const keyOf = (number: number): string => `city/${String(number).padStart(5, "0")}`

let source: TestCluster
let target: TestCluster
let db: Kv
const folder = (name: string): string => join(source.workplace.directory, name)

interface Done {
  readonly timestamp: string
  readonly items: number
}
const backup = async (...args: ReadonlyArray<string>): Promise<Done> => {
  const printed = await runAt(source.scheduler.address, "--json", "backup", ...args)
  if (typeof printed === "string") throw new Error(printed)
  return JSON.parse(printed.join("\n"))
}
const restore = (keyspace: string, name: string, ...flags: ReadonlyArray<string>) =>
  runAt(target.scheduler.address, "--keyspace", keyspace, "restore", folder(name), ...flags)

type Data = ReadonlyMap<string, string>
const dataOf = async (kv: Kv, timestamp?: string): Promise<Data> => {
  const snapshot = kv.snapshot(timestamp === undefined ? {} : { timestamp: BigInt(timestamp) })
  const found = new Map<string, string>()
  for await (const [key, value] of snapshot.scan()) {
    found.set(Buffer.from(key).toString(), Buffer.from(value).toString())
  }
  return found
}
const restoredIn = async (keyspace: string): Promise<Data> => {
  await using kv = await connect(target.scheduler.address, { apiVersion: "V2", keyspace })
  return await dataOf(kv)
}

beforeAll(async () => {
  // One after the other, because starting takes much CPU time.
  source = await startCluster({ stores: 1, engine: "memory", storeFlags: { "storage.api-version": "v1" } })
  target = await startCluster({ stores: 1, engine: "sqlite", storeFlags: { "storage.api-version": "v2" } })
  const names = ["first", "second", "damaged", "third", "fourth", "raw", "copy", "lost", "readonly"]
  for (const name of [...names, "expiring", "expired", "emptied"]) {
    const body = JSON.stringify({ name })
    await fetch(`http://${target.scheduler.address}/pd/api/v2/keyspaces`, { method: "POST", body })
  }
  db = await connect(source.scheduler.address)
  await db.transaction((txn) => {
    for (let i = 0; i < keys; i++) txn.put(keyOf(i), `value ${i}`)
  })
  expect(await runAt(source.scheduler.address, "split", keyOf(1_000), keyOf(2_000))).toBeArray()
}, setupMs)
afterAll(async () => {
  // Not all of them exist if a start has failed.
  await db?.close()
  await Promise.all([source, target].map((cluster) => cluster?.[Symbol.asyncDispose]()))
}, setupMs)

test(
  "a backup has the data of one timestamp while writes go on, and the next one only what has changed, deletes too",
  async () => {
    let isWriting = true
    const writing = (async () => {
      for (let i = 0; isWriting; i++) {
        // Both keys change together, and are in different regions.
        await db.transaction((txn) => {
          txn.put(keyOf(0), `round ${i}`)
          txn.put(keyOf(keys - 1), `round ${i}`)
          txn.delete(keyOf((i % (keys - 2)) + 1))
        })
      }
    })()
    const full = await backup(folder("full"))
    isWriting = false
    await writing
    const atFull = await dataOf(db, full.timestamp)
    expect(atFull.get(keyOf(0))).toBe(atFull.get(keyOf(keys - 1)))
    expect(full.items).toBe(atFull.size)

    await db.transaction((txn) => {
      txn.put("a new key", "new")
      txn.put(keyOf(2_500), "changed")
      txn.delete(keyOf(2_501))
    })
    const next = await backup(folder("next"), "--since", folder("full"))
    const atNext = await dataOf(db, next.timestamp)
    expect(next.items).toBeLessThan(keys / 2)

    expect(`${await restore("first", "full")}`.split("\n")).toEqual([
      `${atFull.size.toLocaleString("en")} keys restored, read again and found equal`,
      expect.stringMatching(/^Left out: any raw keys among the transactional ones/),
      expect.stringMatching(/^Left out: the cluster's settings/)
    ])
    expect(await restoredIn("first")).toEqual(atFull)
    await restore("second", "next")
    expect(await restoredIn("second")).toEqual(atNext)
    expect(atNext.has(keyOf(2_501))).toBe(false)
    expect(await restore("second", "next")).toMatch(/^CtlError: the cluster is not empty: it has the key a new key/)
  },
  setupMs
)

test(
  "a damaged file is named, and nothing is written",
  async () => {
    cpSync(folder("full"), folder("damaged"), { recursive: true })
    const path = join(folder("damaged"), "000002.txn")
    const bytes = readFileSync(path)
    bytes[bytes.length >> 1]! ^= 1
    writeFileSync(path, bytes)
    rmSync(join(folder("damaged"), "000003.txn"))
    const refusal = await restore("damaged", "damaged")
    expect(refusal).toContain(`${path} is damaged`)
    expect(refusal).toContain("000003.txn: ENOENT")
    expect(refusal).toContain("Nothing was written.")
    expect((await restoredIn("damaged")).size).toBe(0)
    expect(await runAt(source.scheduler.address, "backup", folder("x"), "--since", folder("damaged"))).toContain(
      `${path} is damaged`
    )
  },
  setupMs
)

test(
  "an interrupted backup goes on with its timestamp, and an interrupted restore after its finished parts",
  async () => {
    const name = folder("interrupted")
    cpSync(folder("full"), name, { recursive: true })
    const { backup: manifest } = JSON.parse(readFileSync(join(name, "manifest.json"), "utf8"))
    const { files, ...plan } = manifest
    const parts = files.map(({ end, kind, start }: (typeof files)[0]) => ({ end, kind, start, keys: 1 }))
    // As after a crash: one file is complete, and the others are missing.
    writeFileSync(join(name, "plan.json"), JSON.stringify({ ...plan, parts }))
    writeFileSync(join(name, "000001.txn.done"), JSON.stringify(files[0]))
    for (const file of ["manifest.json", "000002.txn", "000003.txn"]) rmSync(join(name, file))
    expect(await runAt(source.scheduler.address, "backup", name, "--since", folder("full"))).toContain(
      "continue with the same option"
    )
    expect((await backup(name)).timestamp).toBe(plan.timestamp)
    const again = JSON.parse(readFileSync(join(name, "manifest.json"), "utf8"))
    // The region has gone on, and the file has not changed.
    const withoutMarks = (backup: typeof manifest) => ({
      ...backup,
      files: backup.files.map(({ mark, ...file }: { readonly mark: unknown }) => file)
    })
    expect(withoutMarks(again.backup)).toEqual(withoutMarks(manifest))
    expect(readdirSync(name).sort()).toEqual(["000001.txn", "000002.txn", "000003.txn", "manifest.json"])

    const journal = [
      { backup: again.sha256, keyspace: "third" },
      { name: "000001.txn", items: files[0].items }
    ]
    const path = join(name, `restore-${await clusterIdOf(target)}.jsonl`)
    const writeJournal = () => writeFileSync(path, journal.map((line) => `${JSON.stringify(line)}\n`).join(""))
    writeJournal()
    // One key stands for the finished part, so the result shows that the part is not written again.
    await using third = await connect(target.scheduler.address, { apiVersion: "V2", keyspace: "third" })
    await third.transaction((txn) => txn.put(keyOf(1), "restored"))
    expect(await restore("third", "interrupted")).toBeArray()
    const atFull = await dataOf(db, plan.timestamp)
    expect((await restoredIn("third")).size).toBe(atFull.size - files[0].items + 1)

    // A user has emptied the target after the interruption.
    journal[0] = { backup: again.sha256, keyspace: "emptied" }
    writeJournal()
    expect(await restore("emptied", "interrupted")).toBeArray()
    expect(await restoredIn("emptied")).toEqual(atFull)
  },
  setupMs
)

test(
  "an interrupted backup reads a finished file again if it is damaged or missing",
  async () => {
    const name = folder("lost")
    cpSync(folder("full"), name, { recursive: true })
    const { files, ...plan } = JSON.parse(readFileSync(join(name, "manifest.json"), "utf8")).backup
    const parts = files.map(({ end, kind, start }: (typeof files)[0]) => ({ end, kind, start, keys: 1 }))
    writeFileSync(join(name, "plan.json"), JSON.stringify({ ...plan, parts }))
    for (const file of files) writeFileSync(join(name, `${file.name}.done`), JSON.stringify(file))
    for (const file of ["manifest.json", "000002.txn"]) rmSync(join(name, file))
    writeFileSync(join(name, "000003.txn"), "REEFKV-1")
    await backup(name)
    expect(await restore("lost", "lost")).toBeArray()
    expect(await restoredIn("lost")).toEqual(await dataOf(db, plan.timestamp))
  },
  setupMs
)

test(
  "an unfinished backup with progress.jsonl is refused, and stays as it is",
  async () => {
    const name = folder("old-format")
    mkdirSync(name)
    writeFileSync(join(name, "progress.jsonl"), "{}\n")
    writeFileSync(join(name, "000001.txn"), "REEFKV-1")
    expect(await runAt(source.scheduler.address, "backup", name)).toContain(
      "an old format (progress.jsonl), which cannot be continued: delete it, or name a new folder"
    )
    expect(readdirSync(name).sort()).toEqual(["000001.txn", "progress.jsonl"])
  },
  setupMs
)

test(
  "a backup refuses the folder of a backup that still runs, and takes that of a killed one",
  async () => {
    const name = folder("twice")
    mkdirSync(name)
    await using other = Bun.spawn(["cat"], { stdin: "pipe" })
    writeFileSync(join(name, "running"), `${hostname()} ${other.pid}\n`)
    expect(await runAt(source.scheduler.address, "backup", name)).toContain(`process ${other.pid} is writing a backup`)
    other.kill("SIGKILL")
    await other.exited
    await backup(name)
    expect(readdirSync(name)).not.toContain("running")
  },
  setupMs
)

test(
  "a backup in a folder that cannot be written is restored with --progress-dir",
  async () => {
    const name = folder("read-only")
    cpSync(folder("full"), name, { recursive: true })
    // Permissions do not stop root. A folder in the place of the file does.
    mkdirSync(join(name, `restore-${await clusterIdOf(target)}.jsonl`))
    expect(await restore("readonly", "read-only")).toContain("--progress-dir")
    expect(await restore("readonly", "read-only", "--progress-dir", folder("."))).toBeArray()
    expect((await restoredIn("readonly")).size).toBeGreaterThan(0)
  },
  setupMs
)

test(
  "after garbage collection, the next backup has the right changes too",
  async () => {
    // Only one region is written, and the stores may delete the versions that show what has changed in it.
    const before = [...(await dataOf(db)).keys()]
    await db.transaction((txn) => txn.delete(keyOf(2_502)))
    await runAt(source.scheduler.address, "gc", "--keep-minutes", "0")
    const last = await backup(folder("last"), "--since", folder("next"))
    expect(last.items).toBe(1)
    await restore("fourth", "last")
    expect([...(await restoredIn("fourth")).keys()]).toEqual(before.filter((key) => key !== keyOf(2_502)))
  },
  setupMs
)

test(
  "the next backup of raw keys has deleted ones too, and expiries",
  async () => {
    const { address } = target.scheduler
    await using kv = await connect(address, { apiVersion: "V2", keyspace: "raw" })
    const backUp = async (...args: ReadonlyArray<string>): Promise<Done> =>
      JSON.parse([await runAt(address, "--json", "--keyspace", "raw", "backup", ...args)].flat().join("\n"))
    for (const key of ["a", "b", "c"]) await kv.put(key, `value of ${key}`)
    expect((await backUp(folder("raw-1"))).items).toBe(3)
    expect((await backUp(folder("raw-2"), "--since", folder("raw-1"))).items).toBe(0)
    await kv.delete("a")
    await kv.put("d", "soon gone", { ttlSeconds: 1_000 })
    expect((await backUp(folder("raw-3"), "--since", folder("raw-2"))).items).toBe(2)
    await restore("copy", "raw-3")
    await using copy = await connect(address, { apiVersion: "V2", keyspace: "copy" })
    const found = await copy.getMany(["a", "b", "c", "d"])
    expect(found.map((value) => value && Buffer.from(value).toString())).toEqual([
      undefined,
      "value of b",
      "value of c",
      "soon gone"
    ])
  },
  setupMs
)

test(
  "a restore does not count keys that have expired since the backup",
  async () => {
    const { address } = target.scheduler
    await using kv = await connect(address, { apiVersion: "V2", keyspace: "expiring" })
    await kv.put("lasting", "a")
    await kv.put("short", "b", { ttlSeconds: 3 })
    await runAt(address, "--keyspace", "expiring", "backup", folder("expiring"))
    // Keys expire by the cluster's time, which a test cannot set.
    await awaitCondition("the key has expired", async () => (await kv.get("short")) === undefined || undefined)
    const printed = await restore("expired", "expiring")
    expect(`${printed}`).toStartWith(
      "1 key restored, read again and found equal\nLeft out: 12 other keyspaces (DEFAULT, "
    )
  },
  setupMs
)

test("a key that was given instead of its file is not shown", async () => {
  const key = "a1".repeat(32)
  const refusal = await runAt(source.scheduler.address, "backup", folder("unused"), "--key-file", key)
  expect(refusal).toContain("the key file cannot be read (ENOENT)")
  expect(refusal).not.toContain(key)
})

const clusterIdOf = async ({ scheduler }: TestCluster): Promise<string> => {
  const status = (await (await fetch(`http://${scheduler.address}/status`)).json()) as { cluster_id: string }
  return status.cluster_id
}
