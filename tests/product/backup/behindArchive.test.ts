/** `open` with a plain backup refuses a directory that is behind its archive, and no other directory. */
import { expect, test } from "bun:test"
import { cpSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { readReports, writeReport } from "../../../packages/backup/src/service/reportFiles.ts"
import { runAt } from "../../../packages/ctl/test/support/runCtl.ts"
import { open } from "../../../packages/reefkv/src/index.ts"
import { ciOrHunt, sampleOf } from "../../../scripts/sample.ts"
import { pause, useVirtualTime } from "../virtualTime.ts"
import { makePrograms } from "./programs.ts"
import { look, order } from "./shop.ts"

useVirtualTime()

const timeoutMs = 120_000
const behind = (cause: string) => ({
  reason: "refused",
  code: "behind-archive",
  message: expect.stringMatching(new RegExp(`${cause}.* Restore the archive into .* name a new archive$`))
})

const makeWorld = () => {
  const files = makePrograms()
  const { at } = files
  const [mount, to] = [at("mount"), at("mount", "archive")]
  mkdirSync(mount)
  const start = (name: string, more = {}) => open(at(name), { backup: { to, ...more }, onEvent() {} })
  const run = async (name: string, work: (db) => unknown = order, more = {}) => {
    await using db = await start(name, more)
    await work(db)
  }
  const archived = async (from = to) => {
    await using copy = await open({ onEvent() {} })
    await copy.restore(from)
    return (await look(copy)).rows
  }
  return {
    ...files,
    to,
    start,
    run,
    archived,
    ctl: async (...args) => await runAt("localhost:1", ...args),
    copy: (from: string, name: string) => cpSync(at(from), at(name), { recursive: true }),
    seed: async (name: string) => {
      await using db = await open(at(name))
      await order(db)
    },
    restore: async (name: string, options = {}) => {
      await using db = await open(at(name), { onEvent() {} })
      await db.restore(to, options)
    },
    objects: () =>
      readdirSync(to, { recursive: true, encoding: "utf8" })
        .filter((name) => statSync(join(to, name)).isFile())
        .sort()
        .map((name) => [name, readFileSync(join(to, name), "hex")]),
    /** A file in place of the archive's parent makes the archive unreachable. */
    duringOutage: async (work: () => Promise<unknown>) => {
      renameSync(mount, `${mount}.away`)
      writeFileSync(mount, "")
      await work()
      rmSync(mount)
      renameSync(`${mount}.away`, mount)
    },
    /** The directory acknowledges a write, and reports that the archive lacks it. */
    expectLoud: async (name: string, more = {}) => {
      const events: Array<string> = []
      const db = await open(at(name), { backup: { to, ...more }, onEvent: ({ type }) => events.push(type) })
      await order(db)
      await pause(3_000)
      expect((await db.backupStatus()).problem).toContain("is stalled")
      expect(events).toContain("backup-stalled")
      await expect(db.close()).rejects.toThrow("may lack acknowledged writes")
    }
  }
}
type World = ReturnType<typeof makeWorld>

const olderCopy = async ({ copy, run }: World, later: (db) => unknown = order) => {
  await run("db")
  copy("db", "late")
  await run("db", later)
}

/** Each story leaves the directory `late`, with one order. */
const stories: Record<string, [cause: string, story: (world: World) => Promise<unknown>]> = {
  "a copy of a closed directory": ["older copy", olderCopy],
  "a copy that lacks only a raw write": ["older copy", (world) => olderCopy(world, (db) => db.raw.put("k", "1"))],
  "a copy of a running directory": [
    "older copy",
    ({ copy, run }) =>
      run("db", async (db) => {
        await order(db).then(db.flushBackup)
        copy("db", "late")
        await order(db)
      })
  ],
  "a copy whose store was read before its scheduler": [
    "its store is an older copy",
    async (world) => {
      await olderCopy(world)
      rmSync(world.at("late", "scheduler"), { recursive: true })
      world.copy("db/scheduler", "late/scheduler")
    }
  ],
  "a copy from an outage that the original has outlived": [
    "older copy",
    ({ copy, duringOutage, run }) =>
      run("db", async (db) => {
        await db.flushBackup()
        await duringOutage(async () => {
          await order(db)
          await pause(10_000)
          expect((await db.backupStatus()).state).toBe("failing")
          copy("db", "late")
        })
        await order(db)
      })
  ],
  "a copy of a directory that has once started during an outage": [
    "older copy",
    async (world) => {
      await world.run("db", () => {})
      await world.duringOutage(() => world.start("db").then((db) => db.close()))
      await olderCopy(world)
    }
  ],
  "a copy whose original has started again, and has not closed": [
    "older copy",
    async (world) => {
      await olderCopy(world, () => {})
      rmSync(join(world.to, "closed"), { recursive: true })
    }
  ],
  "an older copy whose original was displaced": [
    "older copy",
    async (world) => {
      await olderCopy(world)
      await world.restore("stranger")
      await world.run("stranger")
    }
  ],
  "an older copy that ctl has written to": [
    "older copy",
    async (world) => {
      await olderCopy(world)
      await pause(5_000)
      await world.ctl("--data", world.at("late"), "put", "k", "1")
    }
  ],
  "an older copy that has tried restoreIfEmpty": [
    "older copy",
    async (world) => {
      await olderCopy(world)
      const db = await world.start("late", { restoreIfEmpty: true })
      await expect(db.raw.put("k", "1")).rejects.toThrow("older copy")
      await expect(db.close()).rejects.toThrow("older copy")
    }
  ],
  "a seeded directory": ["never used", ({ run, seed }) => run("db").then(() => seed("late"))],
  "a seeded directory beside an encrypted archive": [
    "never used",
    ({ run, seed }) => run("db", order, { key: "ab".repeat(32) }).then(() => seed("late"))
  ],
  "a restored directory whose original has written since": [
    "has received changes since",
    async ({ restore, run }) => {
      await run("db")
      await restore("late")
      await run("db")
    }
  ]
}

test.each(
  sampleOf(
    Object.keys(stories),
    (name) => !/closed directory|was displaced|not closed|encrypted|once started/.test(name)
  )
)(
  "%s is refused at each start, and keeps its data for a new archive",
  async (name) => {
    await using world = makeWorld()
    const [cause, story] = stories[name]
    await story(world)
    const objects = world.objects()
    for (const _ of [1, 2]) await expect(world.start("late")).rejects.toMatchObject(behind(cause))
    await world.run("late", order, { to: world.at("new") })
    expect(await world.archived(world.at("new"))).toBe(2)
    expect(world.objects()).toEqual(objects)
  },
  timeoutMs
)

test(
  "the tools work on a refused directory and leave it refused, and the error's command restores the archive",
  async () => {
    await using world = makeWorld()
    const { at, ctl, start } = world
    await olderCopy(world)
    const errors = await Promise.all([1, 2, 3].map(() => start("late").catch((error) => error)))
    expect(errors).toMatchObject([1, 2, 3].map(() => behind("older copy")))
    for (const args of [["status"], ["export", "--collection", "orders", at("rows.jsonl")], ["backup", at("manual")]])
      expect(await ctl("--data", at("late"), ...args)).toBeArray()
    expect(readFileSync(at("rows.jsonl"), "utf8")).toContain("atMs")
    expect(await world.archived(at("manual"))).toBe(1)
    {
      await using script = await open(at("late"), { onEvent() {} })
      await pause(5_000)
      await expect(start("late")).rejects.toMatchObject(behind("older copy"))
      expect((await look(script)).rows).toBe(1)
    }
    await expect(start("late")).rejects.toMatchObject(behind("older copy"))

    const [, command] = /`reefkv ctl (.*)`/.exec(errors[0].message)
    expect(await ctl(...command.replace("NEW_DIRECTORY", at("restored")).split(" "))).toBeArray()
    await world.run("restored")
    expect(await world.archived()).toBe(3)
  },
  timeoutMs
)

test(
  "beside a manual backup, the error advises another archive, because a restore would not end the refusal",
  async () => {
    await using world = makeWorld()
    await using other = await open()
    await other.backup(world.to)
    await world.seed("seeded")
    const message = expect.stringMatching(/holds a manual backup: name another archive$/)
    for (const name of ["new", "seeded"])
      await expect(world.start(name)).rejects.toMatchObject({ code: "behind-archive", message })
  },
  timeoutMs
)

test(
  "an outage does not end a refusal, and a refusal that has ended does not stop a start during an outage",
  async () => {
    await using world = makeWorld()
    await olderCopy(world)
    await expect(world.start("late")).rejects.toMatchObject(behind("older copy"))
    await world.duringOutage(() => expect(world.start("late")).rejects.toMatchObject(behind("was refused")))
    await expect(world.start("late")).rejects.toMatchObject(behind("older copy"))
    for (const [name, more] of [
      ["late", {}],
      ["db", { restoreIfEmpty: true }]
    ]) {
      await expect(world.start(name)).rejects.toMatchObject({ code: "behind-archive" })
      rmSync(world.to, { recursive: true })
      await world.run(name, order, more)
      await world.duringOutage(async () => {
        const db = await world.start(name)
        await order(db)
        await expect(db.close()).rejects.toThrow("may lack acknowledged writes")
      })
    }
  },
  timeoutMs
)

test.each([false, true])(
  "a copy that has served without the record of it keeps serving after a script (the original has written since: %p)",
  async (hasWritten) => {
    await using world = makeWorld()
    await olderCopy(world)
    // The reports that release 0.14 leaves: of its writer, and of its script.
    const [report] = readReports(world.at("late"))
    const problem = hasWritten
      ? `${world.to} has changes that this database lacks`
      : "process 1 has opened the directory without the option backup"
    await pause(5_000)
    writeReport(world.at("late"), { ...report, is_complete: undefined, lag_ms: 900, problem, reported_ms: Date.now() })
    if (hasWritten) await world.run("db")
    await world.seed("late")
    await world.expectLoud("late")
  },
  timeoutMs
)

test(
  "a database that a restore to an earlier time has displaced serves across restarts, and so does the restored one",
  async () => {
    await using world = makeWorld()
    await world.run("db")
    await pause(5_000)
    const at = new Date(Date.now())
    await pause(5_000)
    await world.run("db")
    await world.restore("earlier", { at })
    await world.run("earlier", (db) => order(db).then(() => order(db)))
    for (const _ of [1, 2]) await world.expectLoud("db")
    await world.run("earlier")
    expect(await world.archived()).toBe(4)
  },
  timeoutMs
)

test(
  "a database whose own copy takes the archive while it runs admits a second process, and serves after a restart",
  async () => {
    await using world = makeWorld()
    const db = await world.start("db")
    await order(db).then(db.flushBackup)
    world.copy("db", "twin")
    await world.run("twin")
    await world.expectLoud("db")
    await expect(db.close()).rejects.toThrow("may lack acknowledged writes")
    // The record suffices without the report.
    rmSync(world.at("db", "scheduler", "backups"), { recursive: true })
    await world.expectLoud("db")
  },
  timeoutMs
)

test(
  "a directory that has started during an outage serves across restarts, but only beside that archive",
  async () => {
    await using world = makeWorld()
    await olderCopy(world)
    await world.run("other", order, { to: world.at("elsewhere") })
    await world.duringOutage(async () => {
      const startMs = performance.now()
      const db = await world.start("late")
      expect(performance.now() - startMs).toBeLessThan(3_100)
      await order(db)
      world.copy("late", "killed")
      await expect(db.close()).rejects.toThrow("may lack acknowledged writes")
    })
    for (const name of ["killed", "late", "late"]) await world.expectLoud(name)
    await expect(world.start("late", { to: world.at("elsewhere") })).rejects.toMatchObject(behind("never used"))
  },
  timeoutMs
)

test(
  "a copy that lacks only a start and a close of its original continues the archive with its unsent write",
  async () => {
    await using world = makeWorld()
    await world.run("db")
    world.copy("db", "copy")
    {
      await using script = await open(world.at("copy"), { onEvent() {} })
      await order(script)
    }
    await world.run("db", () => {})
    await world.run("copy")
    expect(await world.archived()).toBe(3)
    await expect(world.start("db")).rejects.toMatchObject(behind("older copy"))
  },
  timeoutMs
)

test.each(["new", "seeded", "copied", "restored"])(
  "of two %s directories that start at the same time, one serves, and the other stays refused",
  async (kind) => {
    await using world = makeWorld()
    const names = ["a", "b"]
    if (kind === "copied") await world.run("a").then(() => world.copy("a", "b"))
    if (kind === "restored") {
      await world.run("db").then(() => pause(5_000))
      const at = new Date(Date.now())
      await pause(5_000).then(() => world.run("db"))
      for (const name of names) await world.restore(name, { at })
    }
    if (kind === "seeded") for (const name of names) await world.seed(name)
    const starts = await Promise.allSettled(names.map((name) => world.start(name)))
    const winners = starts.flatMap(({ value }) => value ?? [])
    for (const db of winners) await order(db).then(() => db.close())
    expect(starts.flatMap(({ reason }) => reason?.code ?? [])).toEqual(["behind-archive"])
    const loser = names[starts.findIndex(({ status }) => status === "rejected")]
    await expect(world.start(loser)).rejects.toMatchObject({ code: "behind-archive" })
    if (kind === "new")
      await world.run(loser, async (db) => expect((await look(db)).rows).toBe(1), { restoreIfEmpty: true })
  },
  timeoutMs
)

test.each(ciOrHunt(["seeded"], ["new", "seeded"]))(
  "of two %s directories that start at the same time with several opens each, only one has opens that serve",
  async (kind) => {
    await using world = makeWorld()
    const names = ["a", "b", "a", "b", "a", "b"]
    if (kind === "seeded") for (const name of ["a", "b"]) await world.seed(name)
    const starts = await Promise.allSettled(names.map((name) => world.start(name)))
    await Promise.allSettled(starts.map(({ value }) => value?.close()))
    const outcomes = starts.map(({ reason }, i) => `${names[i]} ${reason?.code ?? "serves"}`)
    expect(["a serves,b behind-archive", "a behind-archive,b serves"]).toContain([...new Set(outcomes)].sort().join())
  },
  timeoutMs
)

test(
  "a directory continues its archive after a move, a conversion, and a move or a loss of the archive",
  async () => {
    await using world = makeWorld()
    const { at, run, to } = world
    await run("db")
    renameSync(at("db"), at("moved"))
    await run("moved")
    expect(await world.ctl("convert", at("moved"), at("converted"), "--engine", "rocksdb")).toBeArray()
    const runConverted = async (archive: string) => {
      await using db = await open(at("converted"), { backup: { to: archive }, engine: "rocksdb", onEvent() {} })
      await order(db)
    }
    await runConverted(to)
    const moved = at("moved archive")
    renameSync(to, moved)
    await runConverted(moved)
    expect(await world.archived(moved)).toBe(4)
    const log = join(moved, "log", "00000000")
    const losses = [() => join(log, readdirSync(log).sort().at(-1)), () => join(moved, "base"), () => log, () => moved]
    for (const lost of losses) {
      rmSync(lost(), { recursive: true })
      await runConverted(moved)
    }
    expect(await world.archived(moved)).toBe(8)
  },
  timeoutMs
)

test(
  "a salvaged directory serves beside the old archive, and continues in a new one",
  async () => {
    await using world = makeWorld()
    await world.run("db")
    expect(await world.ctl("--data", world.at("db"), "salvage", world.at("saved"))).toBeArray()
    await world.expectLoud("saved")
    await world.run("saved", order, { to: world.at("new") })
    expect(await world.archived(world.at("new"))).toBe(3)
  },
  timeoutMs
)
