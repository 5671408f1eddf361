/** An archive that stays away until `close` or `open` gives up. These tests wait for real timeouts. */
import { expect, test } from "bun:test"
import { renameSync, writeFileSync } from "node:fs"
import { awaitCondition, freeAddresses } from "@reefkv/node/testing"
import { open } from "../../../packages/reefkv/src/index.ts"
import { huntTest } from "../../../scripts/sample.ts"
import { silentServer } from "../restore/silentServer.ts"
import { makePrograms } from "./programs.ts"
import { order } from "./shop.ts"

const timeoutMs = 180_000

test(
  "close gives up on an archive that is away, and says so",
  async () => {
    await using programs = makePrograms()
    const to = programs.at("archive")
    const events = []
    const db = await open(programs.at("db"), { backup: { to }, onEvent: (event) => events.push(event) })
    await awaitCondition("the backup follows", () => events.find(({ type }) => type === "backup-current"))
    renameSync(to, `${to}.away`)
    await order(db)
    await expect(db.close()).rejects.toThrow("may lack acknowledged writes")
    expect(await programs.ctl("--data", "db", "status")).toMatchObject({ code: 1 })
    expect(await programs.ctl("--data", "db", "backup", to, "--forget")).toMatchObject({ code: 0 })
    await using again = await open(programs.at("db"))
    expect(await again.backupStatus()).toBeUndefined()
  },
  timeoutMs
)

huntTest(
  "a node with restoreIfEmpty does not open while its archive cannot be read",
  async () => {
    await using programs = makePrograms()
    writeFileSync(programs.at("mount"), "")
    const [host] = freeAddresses(1)
    const options = {
      cluster: { host, peers: host },
      backup: { to: programs.at("mount", "archive"), restoreIfEmpty: true },
      onEvent: () => {}
    }
    const { message } = await open(programs.at("db"), options).catch((error) => error)
    expect(message).toMatch(/cannot be restored from .*mount/)
  },
  timeoutMs
)

test(
  "every call and command says that a server is silent, and gives up",
  async () => {
    using server = await silentServer()
    await using programs = makePrograms(server.env)
    const [to, silence] = ["s3://bucket/shop", /has sent nothing for 5 s/]
    const { s3 } = server
    const backup = { to, s3, restoreIfEmpty: true }
    const [host, second] = freeAddresses(2)
    await using db = await open(programs.at("db"))
    const calls = [
      (tell) => open(programs.at("new"), { backup, onEvent: ({ message }) => tell(message) }),
      (tell) =>
        open(programs.at("a"), { backup, cluster: { host, peers: host }, onEvent: ({ message }) => tell(message) }),
      (tell) => db.backup(to, { s3, onProgress: ({ note }) => tell(note) }),
      (tell) => db.restore(to, { s3, onProgress: ({ note }) => tell(note) })
    ].map(async (call) => {
      const told = []
      const { message } = await call((text) => told.push(text)).catch((error) => error)
      return { message, told: told.join("\n") }
    })
    const commands = [
      ["restore", to],
      ["backup", to],
      ["backup", "verify", to]
    ].map(async (args) => {
      const command = programs.reefkv(["ctl", "--data", "db", ...args])
      await command.waitForLine(silence)
      return (await command.ended).stderr
    })
    const flags = ["--host", second, "--peers", second, "--backup.to", to, "--backup.restore-if-empty"]
    await programs.reefkv(["node", "--data", "b", ...flags]).waitForLine(silence)
    const failure = expect.stringContaining("it sent nothing for 15 s")
    expect(await Promise.all(calls)).toEqual(
      [silence, /being restored from s3/, silence, silence].map((text) => ({
        message: failure,
        told: expect.stringMatching(text)
      }))
    )
    expect(await Promise.all(commands)).toEqual([failure, failure, failure])
  },
  timeoutMs
)
