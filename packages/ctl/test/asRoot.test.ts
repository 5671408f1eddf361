/** Root runs each command that writes files, for a service that is a number without an account. */
import { afterAll, describe, expect, test } from "bun:test"
import { chmodSync, chownSync, lstatSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { z } from "zod"
import { sampleOf } from "../../../scripts/sample.ts"
import { collection, open } from "../../reefkv/src/index.ts"
import { runAt } from "./support/runCtl.ts"

const service = 61_001
const items = collection("items", { key: [String], value: z.object({ count: z.number() }) })
const root = mkdtempSync(join(tmpdir(), "reefkv-root-"))
afterAll(() => rmSync(root, { recursive: true }))

const pathsIn = (folder) => [folder, ...readdirSync(folder, { recursive: true }).map((name) => join(folder, name))]
const rightsOf = (path) => {
  const { gid, mode, uid } = lstatSync(path)
  return `${uid}:${gid} ${(mode & 0o7777).toString(8)}`
}
const give = (path, owner, mode) => {
  chownSync(path, owner, owner)
  chmodSync(path, lstatSync(path).isDirectory() ? mode : mode & 0o666)
}
const isUsable = (path) => {
  const stats = lstatSync(path)
  const needed = stats.isDirectory() ? 7 : 6
  return ((stats.mode >> (stats.uid === service ? 6 : 0)) & needed) === needed
}
const ctl = async (...args) => expect(await runAt("localhost:1", ...args)).toBeArray()

/** The owner and mode of the volume, and those of all that is in it. */
const volumes = {
  "the service's directory": [service, 0o700, service, 0o700],
  "the service's directory, which all may read": [service, 0o755, service, 0o755],
  "an open volume with the service's files": [0, 0o777, service, 0o700],
  "a volume after chmod -R a+rwX": [0, 0o777, 0, 0o777]
}

describe.skipIf(process.geteuid?.() !== 0)("as root (skipped otherwise)", () => {
  const cases = Object.keys(volumes).flatMap((name) => ["sqlite", "rocksdb"].map((engine) => [name, engine]))
  const isInCi = ([name, engine]) => name.includes(engine === "sqlite" ? "all may read" : "chmod")
  test.each(sampleOf(cases, isInCi))(
    "in %s, with %s, ctl keeps all rights, and creates only what the service can use",
    async (name, engine) => {
      const [owner, mode, innerOwner, innerMode] = volumes[name]
      const [volume, spare, empty] = [1, 2, 3].map(() => mkdtempSync(join(root, "volume-")))
      const [backup, exported] = [`${volume}.backup`, join(spare, "items.jsonl")]
      {
        await using db = await open(volume, { engine })
        await db.in(items).put("a", { count: 1 })
      }
      writeFileSync(exported, "")
      for (const path of [...pathsIn(volume), exported]) give(path, innerOwner, innerMode)
      for (const path of [volume, spare, empty]) give(path, owner, mode)
      const all = () => [volume, spare, empty].flatMap(pathsIn)
      // RocksDB writes CURRENT and LOG anew at each start.
      const old = all().filter((path) => !/\/(CURRENT|LOG)$/.test(path))
      const before = new Map(old.map((path) => [path, rightsOf(path)]))
      const commands = [
        ["--data", volume, "rows", "items"],
        ["--data", volume, "put", "k", "v"],
        ["--data", volume, "export", "--collection", "items", exported],
        ["--data", volume, "backup", backup],
        ["--data", empty, "restore", backup],
        ["--data", join(spare, "new/restored"), "restore", backup],
        ["--data", volume, "salvage", join(spare, "new/salvaged")],
        ["convert", volume, join(spare, "converted"), "--engine", engine === "sqlite" ? "rocksdb" : "sqlite"]
      ]
      for (const command of commands) {
        await ctl(...command)
        const changed = all().filter((path) => before.has(path) && before.get(path) !== rightsOf(path))
        const closed = all().filter((path) => !isUsable(path))
        expect({ command, changed, closed }).toEqual({ command, changed: [], closed: [] })
      }
    },
    60_000
  )

  /** The owner and mode of the source, and the mode of the target if that exists and belongs to root. */
  const copies = {
    "from an open volume": [0, 0o777],
    "to an open volume": [service, 0o700, 0o777],
    "from a volume of root": [0, 0o755],
    "to a volume with the sticky bit": [service, 0o700, 0o1777],
    "to a volume of a group": [service, 0o700, 0o775]
  }
  test.each(sampleOf(Object.entries(copies), (_, at) => at < 2))(
    "a copy of a service's private data %s is private, and belongs to the service",
    async (_, [owner, mode, targetMode]) => {
      const source = mkdtempSync(join(root, "volume-"))
      await (await open(source)).close()
      for (const path of pathsIn(source)) give(path, service, 0o700)
      give(source, owner, mode)
      for (const command of [
        ["--data", source, "salvage"],
        ["convert", "--engine", "rocksdb", source]
      ]) {
        const target = `${source}.${command[0]}`
        if (targetMode !== undefined) {
          mkdirSync(target)
          give(target, 0, targetMode)
        }
        await ctl(...command, target)
        const [top, ...inner] = pathsIn(target).map(rightsOf)
        const [folder, file] = [700, 600].map((rights) => `${service}:${service} ${rights}`)
        expect(top).toBe(targetMode === undefined ? folder : `0:0 ${targetMode.toString(8)}`)
        expect(new Set(inner)).toEqual(new Set([folder, file]))
      }
    },
    60_000
  )

  test("a backup into a folder that is open to all users is closed to them", async () => {
    const [source, folder] = [1, 2].map(() => mkdtempSync(join(root, "volume-")))
    await (await open(source)).close()
    give(folder, 0, 0o777)
    await ctl("--data", source, "put", "k", "v")
    await ctl("--data", source, "backup", folder)
    const [top, ...inner] = pathsIn(folder)
    expect(rightsOf(top)).toBe("0:0 777")
    expect(new Set(inner.map((path) => lstatSync(path).mode & 0o007))).toEqual(new Set([0]))
  })

  test("an existing target that the source's owner could not use is refused, and keeps its rights", async () => {
    const [source, target] = [1, 2].map(() => mkdtempSync(join(root, "volume-")))
    give(source, service, 0o700)
    await (await open(source)).close()
    for (const command of [
      ["--data", source, "salvage"],
      ["convert", "--engine", "rocksdb", source]
    ]) {
      expect(await runAt("localhost:1", ...command, target)).toContain(`Run \`chown ${service}:${service} `)
      expect(pathsIn(target).map(rightsOf)).toEqual(["0:0 700"])
    }
    await (await open(source)).close()
  })

  test("a program of root keeps its data private on an open volume, but not in folders that were opened to all", async () => {
    const volume = join(root, "open")
    mkdirSync(volume)
    chmodSync(volume, 0o777)
    const withOpen = async (look) => {
      await using _ = await open(volume)
      return pathsIn(volume).slice(1).filter(look)
    }
    expect(await withOpen((path) => lstatSync(path).mode & 0o007)).toEqual([])
    for (const path of pathsIn(volume)) give(path, 0, 0o777)
    expect(await withOpen((path) => !isUsable(path))).toEqual([])
  })
})
