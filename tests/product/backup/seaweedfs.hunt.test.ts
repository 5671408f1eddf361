/** SeaweedFS 4.09 accepts two overlapping conditional uploads, and 4.18 does not. */
import { expect, test } from "bun:test"
import { join } from "node:path"
import { openArchive, readWhole } from "@reefkv/backup"
import { freeAddresses } from "@reefkv/node/testing"
import { $ } from "bun"
import { Effect, Stream } from "effect"
import { collection, open, unchecked } from "../../../packages/reefkv/src/index.ts"
import { scratch } from "../salvage/support.ts"
import { portCount, startSeaweedfs } from "./seaweedfs.ts"

const canInstall = process.platform === "linux" && Bun.which("micromamba") !== null
const testTimeoutMs = 300_000
const rows = collection("rows", { key: [String], value: unchecked() })

const copyArchive = Effect.fnUntraced(function* (folder: string, location: string, s3) {
  const [source, target] = [yield* openArchive({ location: folder }, {}), yield* openArchive({ location, s3 }, {})]
  for (const { name } of yield* Stream.runCollect(source.list(""))) {
    yield* target.create(name, yield* readWhole(source, name))
  }
})

test.skipIf(!canInstall).each([
  ["4.09", true],
  ["4.18", false]
])(
  "a new and an existing archive on SeaweedFS %s (it needs micromamba on Linux)",
  async (version, isRacy) => {
    using files = scratch()
    const at = (name: string) => join(files.root, name)
    await $`micromamba create -q -y -p ${at("program")} --override-channels -c conda-forge seaweedfs=${version}`
    const ports = freeAddresses(portCount).map((address) => Number(address.split(":")[1]))
    await using server = await startSeaweedfs(at("program/bin/weed"), at("server"), ports)
    const { s3 } = server
    /** One container's life. It adds a row. */
    const live = async (name: string, backup: object, awaitsWarning = false) => {
      const events: Array<string> = []
      const onEvent = ({ type }) => events.push(type)
      await using db = await open(at(name), { backup: { ...backup, durable: true }, onEvent, timeoutMs: 60_000 })
      await db.in(rows).put(name, 1)
      while (awaitsWarning && !events.includes("backup-warning")) await Bun.sleep(20)
      return { count: await db.in(rows).count(), warning: (await db.backupStatus()).warning }
    }
    const finding = expect.stringContaining("two overlapping uploads")

    const fresh = await live("new", { to: "s3://backups/new", s3 }).catch(({ message }) => message)
    expect(fresh).toEqual(isRacy ? finding : { count: 1 })

    const to = "s3://backups/existing"
    await live("first", { to: at("folder") })
    await Effect.runPromise(copyArchive(at("folder"), to, s3))
    for (const count of [2, 3]) {
      expect(await live(`db${count}`, { to, s3 }, isRacy)).toEqual({ count, warning: isRacy ? finding : undefined })
    }
  },
  testTimeoutMs
)
