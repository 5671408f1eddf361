/** What needs processes, files or much data. */
import { afterAll, expect, test } from "bun:test"
import { chmodSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Effect, Exit, Scope } from "effect"
import { huntTest, sampleOf } from "../../../scripts/sample.ts"
import { startLocalCluster } from "../../node/src/index.ts"
import { awaitCondition, quickStoreFlags } from "../../node/src/testing/index.ts"
import { connect } from "../../reefkv/src/index.ts"
import { openSql } from "../../reefkv/src/sql.ts"
import { filesIn, makeCertificateSet } from "../../rpc/src/grpc/certificates/index.ts"
import {
  compare,
  compareSearch,
  databases,
  failureOf,
  holdNext,
  items,
  many,
  others,
  patient,
  rowsOf,
  worded
} from "./setUp.ts"

const timeoutMs = 120_000
const start = databases()
const folder = mkdtempSync(join(tmpdir(), "reefkv-sql-"))
afterAll(() => rmSync(folder, { recursive: true }))
const endless = "with recursive c(n) as (select 1 union all select n + 1 from c)"

const spawn = (code, prefix = []) => {
  const entry = (name) => JSON.stringify(join(import.meta.dir, "../../reefkv/src", name))
  const program = `
    import { collection, open, unchecked } from ${entry("index.ts")}
    import { openSql } from ${entry("sql.ts")}
    const items = collection("items", { key: [Number], value: unchecked() })
    const patient = ${JSON.stringify(patient)}
    const show = (sql, text, options) =>
      sql.batch([{ sql: text }], options).then(({ results }) => results[0].rows.join(), (error) => error.message).then(console.log)
    ${code}`
  return Bun.spawn([...prefix, process.execPath, "-e", program], { cwd: folder, stderr: "inherit" })
}
const linesOf = async (child) => (await new Response(child.stdout).text()).trim().split("\n")

test(
  "a pending query keeps its process alive, and an idle copy does not",
  async () => {
    await using child = spawn(`
    const db = await open(patient)
    await db.in(items).put(1, "a")
    show(openSql(db, [items]), "select * from items")`)
    expect([await linesOf(child), await child.exited]).toEqual([["1,a"], 0])
  },
  timeoutMs
)

huntTest(
  "a lack of file descriptors fails only the query, and the next one works",
  async () => {
    const code = `
    import { closeSync, openSync } from "node:fs"
    const sql = openSql(await open(patient), [items])
    const opened = []
    try {
      for (;;) opened.push(openSync(".", "r"))
    } catch (error) {
      console.log(error.code)
    }
    await show(sql, "select 1")
    for (const fd of opened) closeSync(fd)
    await show(sql, "select 1")`
    await using child = spawn(code, ["sh", "-c", 'ulimit -n 2048 && exec "$@"', "sh"])
    expect(await linesOf(child)).toEqual(["EMFILE", expect.stringContaining("too many open files"), "1"])
  },
  timeoutMs
)

test(
  "beside an endless statement, the database serves, closes and frees its directory",
  async () => {
    await using child = spawn(`
    const db = await open("endless", patient)
    const sql = openSql(db, [items])
    await sql.ready()
    const stop = new AbortController()
    const { prototype } = process.getBuiltinModule("node:worker_threads").Worker
    const post = prototype.postMessage
    prototype.postMessage = function (request) {
      post.call(this, request)
      if (request[0] === "select") queueMicrotask(() => stop.abort())
    }
    await show(sql, "${endless} select count(*) from c", { signal: stop.signal })
    await show(sql, "select 1")
    await db.in(items).put(1, "a")
    await db.close()
    await show(openSql(await open("endless", patient), [items]), "select * from items")
    process.kill(process.pid, "SIGKILL")`)
    expect(await linesOf(child)).toEqual([
      expect.stringContaining("aborted"),
      expect.stringContaining("still running"),
      "1,a"
    ])
  },
  timeoutMs
)

test(
  "a kept file survives a kill during its build, its search index or its comparison, and no other process shares it",
  async () => {
    const directory = join(folder, "killed")
    const { db } = await start()
    await db.in(items).putMany(worded(2_500, 1))
    const check = async () => {
      await using sql = openSql(db, [{ collection: items, search: ["t"] }], { directory })
      await compareSearch(db, sql, items)
    }
    const copies = () => readdirSync(directory).filter((name) => name.endsWith(".sqlite"))
    const kills = [
      ["load", true],
      ["extendSearch", true],
      ["load", false]
    ]
    for (const [method, isNew] of sampleOf(kills, (_, i) => i > 0)) {
      if (isNew) rmSync(directory, { recursive: true, force: true })
      await using child = spawn(`
      import { cpSync } from "node:fs"
      import { z } from ${JSON.stringify(Bun.resolveSync("zod", import.meta.dir))}
      const typed = collection("items", { key: [Number], value: z.object({ n: z.int(), t: z.string() }) })
      const db = await open(patient)
      await db.in(typed).putMany(Array.from({ length: 2_400 }, (_, n) => [n, { n, t: n % 9 ? "green" : "red" }]))
      const { prototype } = process.getBuiltinModule("node:worker_threads").Worker
      const post = prototype.postMessage
      let count = 0
      prototype.postMessage = function (request) {
        if (request[0] !== "${method}" || ++count < 2) return post.call(this, request)
        // Reading the files would end a POSIX lock on them.
        cpSync("killed", "killed-backup", { recursive: true })
        console.log("held")
      }
      await openSql(db, [{ collection: typed, search: ["t"] }], { directory: "killed" }).ready()`)
      await child.stdout.getReader().read()
      if (!isNew) await check()
      child.kill("SIGKILL")
      await child.exited
      await check()
      expect(copies()).toHaveLength(isNew ? 1 : 2)
    }
  },
  timeoutMs
)

test.skipIf(process.getuid?.() === 0 && Bun.which("setpriv") === null)(
  "a directory without the permission to write is refused",
  async () => {
    mkdirSync(join(folder, "read-only"))
    chmodSync(join(folder, "read-only"), 0o500)
    // Root ignores permissions, unless it gives up its capabilities.
    await using child = spawn(
      `const db = await open(patient)
      for (const directory of ["read-only", "read-only/new"]) await show(openSql(db, [items], { directory }), "select 1")`,
      process.getuid?.() === 0 ? ["setpriv", "--bounding-set=-all"] : []
    )
    const refusal = expect.stringMatching(/cannot keep the copy in .*read-only.*permission denied/)
    expect(await linesOf(child)).toEqual([refusal, refusal])
  },
  timeoutMs
)

test.skipIf(Bun.which("prlimit") === null).each([
  ["temporary", {}, /cannot write the copy.*temporary folder/],
  ["kept", { directory: "full" }, /cannot write .*full.reefkv-sql.*free space/]
])(
  "a %s file that cannot grow fails only SQL, until it can",
  async (_, options, message) => {
    await using child = spawn(
      `
    process.on("SIGXFSZ", () => {})
    const db = await open(patient)
    const sql = openSql(db, [items], ${JSON.stringify(options)})
    for (let i = 0; i < 40; i++) await db.in(items).put(i, "x".repeat(500_000))
    await show(sql, "select count(*) from items")
    await db.in(items).delete(0)
    Bun.spawnSync(["prlimit", "--pid", String(process.pid), "--fsize=unlimited:"])
    await show(sql, "select count(*) from items")`,
      ["prlimit", "--fsize=1000000:"]
    )
    expect(await linesOf(child)).toEqual([expect.stringMatching(message), "39"])
  },
  timeoutMs
)

huntTest(
  "a missing temporary folder fails only SQL, until it is created",
  async () => {
    const code = `
    import { mkdirSync, rmdirSync } from "node:fs"
    const db = await open({ ...patient, onEvent: ({ cause }) => console.log(cause) })
    const sql = openSql(db, [items])
    for (const key of [1, 2]) {
      await show(sql, "select count(*) from items")
      await db.in(items).put(key, "a")
      mkdirSync(process.env.TMPDIR)
      await show(sql, "select count(*) from items")
      rmdirSync(process.env.TMPDIR)
    }`
    await using child = spawn(code, ["env", "SQLITE_TMPDIR=", `TMPDIR=${join(folder, "missing")}`])
    const refusal = expect.stringMatching(/ENOENT.*missing.*temporary folder \(TMPDIR\)/)
    expect(await linesOf(child)).toEqual([refusal, "first-use", "1", refusal, "copy-failed", "2"])
  },
  timeoutMs
)

test(
  "results are bounded by rows and by bytes",
  async () => {
    const sql = openSql((await start()).db, [])
    expect(await failureOf(rowsOf(sql, `${endless} select null from c`))).toContain("more than 1000000 rows")
    expect(await failureOf(rowsOf(sql, `${endless} select zeroblob(1e7) from c`))).toContain("larger than 256 MiB")
    expect(await sql`select 1 n`).toEqual([{ n: 1 }])
  },
  timeoutMs
)

test(
  "a build catches up with more changes than its feed can buffer",
  async () => {
    const { builds, db } = await start()
    const sql = openSql(db, [items])
    const finishing = holdNext("finish")
    const compared = compare(db, sql, items)
    const { release } = await finishing
    for (let n = 0; n < 90; n++) await db.in(items).put(n % 50, { n, t: "x".repeat(500_000) })
    release()
    expect(await compared).toHaveLength(50)
    expect(builds).toHaveLength(1)
  },
  timeoutMs
)

test(
  "a standby's copy has what its list has, before and after it takes the archive",
  async () => {
    const backup = { to: join(folder, "archive"), restoreIfEmpty: true }
    const { db: holder } = await start({ directory: join(folder, "holder"), backup })
    await holder.in(items).putMany(many(5))
    await holder.flushBackup()
    const { db } = await start({ directory: join(folder, "standby"), backup })
    const sql = openSql(db, [items])
    expect(await compare(db, sql, items)).toHaveLength(5)
    await holder.in(items).delete(0)
    await holder.flushBackup()
    await awaitCondition(
      "the standby has the delete",
      async () => (await compare(db, sql, items)).length === 4 || undefined
    )
    await holder.in(items).delete(1)
    await holder.close()
    await db.in(items).delete(2)
    expect(await compare(db, sql, items)).toHaveLength(2)
  },
  timeoutMs
)

test(
  "a client sees only what its rights allow, also after they are revoked",
  async () => {
    await makeCertificateSet(folder, { hosts: [], clients: ["admin", "reports"], days: 365 })
    const rights = join(folder, "rights.toml")
    const grant = (name) => {
      writeFileSync(`${rights}.new`, `[admin]\nadmin = true\n[reports]\nread-collections = ["${name}"]\n`)
      renameSync(`${rights}.new`, rights)
    }
    grant("items")
    const { ca, cert, key } = filesIn(folder, "server")
    const flags = {
      "security.ca-path": ca,
      "security.cert-path": cert,
      "security.key-path": key,
      "security.rights-path": rights
    }
    const scope = Scope.makeUnsafe()
    await using _cluster = { [Symbol.asyncDispose]: () => Effect.runPromise(Scope.close(scope, Exit.void)) }
    const { schedulerAddress } = await startLocalCluster({
      stores: 1,
      engine: "memory",
      directory: join(folder, "cluster"),
      port: 0,
      schedulerFlags: flags,
      storeFlags: { ...quickStoreFlags, ...flags },
      onStoreEvent: () => {},
      onSchedulerEvent: () => {}
    }).pipe(Scope.provide(scope), Effect.runPromise)
    await using admin = await connect(schedulerAddress, { ...patient, tls: filesIn(folder, "admin") })
    await using db = await connect(schedulerAddress, { ...patient, tls: filesIn(folder, "reports") })
    for (const one of [items, others]) await admin.in(one).putMany(many(3))
    const [tables, kept] = [[{ collection: items, search: ["t"] }, others], { directory: join(folder, "rights") }]
    // The kept file has the rows of both collections.
    const ofAdmin = openSql(admin, tables, kept)
    await ofAdmin.ready()
    await ofAdmin.close()
    const sql = openSql(db, tables, kept)
    expect(await compare(db, sql, items)).toHaveLength(3)
    expect(await failureOf(sql`select * from others`)).toStartWith("denied")
    grant("others")
    await awaitCondition(
      "the store has the new rights",
      async () => (await failureOf(db.in(items).get(0))).startsWith("denied") || undefined
    )
    for (const table of ["items_search('text')", "items"])
      expect(await failureOf(rowsOf(sql, `select * from ${table}`))).toStartWith("denied")
    expect(await compare(db, sql, others)).toHaveLength(3)
  },
  timeoutMs
)
