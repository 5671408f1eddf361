/**
 * docs/guide/continuous-backup.md with a real S3 server: an application under load is killed and loses its disk, starts again with
 * its data, and undoes a wrong `clear()`. The programs and commands are those of the guide. The tests print what they have seen.
 */
import { expect, test } from "bun:test"
import { mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { minioPath, startMinio, withMinio } from "@reefkv/archive/internal/testing"
import { awaitCondition, freeAddresses } from "@reefkv/process/testing"
import { makePrograms } from "./programs.ts"

const timeoutMs = 240_000
const loadMs = 1_500
const guide = readFileSync(join(import.meta.dir, "../../../../docs/guide/continuous-backup.md"), "utf8")
const blocks = [...guide.matchAll(/^```\w+\n(.*?)^```$/gms)].map(([, text]) => text.replaceAll(/ \\\n +/g, " ").trim())
const blockWith = (part) => blocks.find((text) => text.includes(part))
const argumentsWith = (part) => blockWith(part).split(" ").slice(1)

/** `opening` makes `db`. */
const shopOf = (programs, opening) => {
  mkdirSync(programs.at("node_modules"))
  symlinkSync(join(import.meta.dir, "../.."), programs.at("node_modules/reefkv"))
  const program = `${opening}
    import { orders, steps } from ${JSON.stringify(join(import.meta.dir, "shop.ts"))}
    if (process.argv[2] === "undo") { ${blockWith('open("before.db")')} }
    await (steps[process.argv[2]] ?? steps.look)(db)
    await db.close()`
  writeFileSync(programs.at("app.ts"), program)
  const start = (step) => programs.start(programs.at("app.ts"), [step])
  const run = async (step) => {
    const { code, lines } = await start(step).awaitEnd()
    expect(code, lines.join("\n")).toBe(0)
    return JSON.parse(lines.findLast((line) => line.startsWith("{")))
  }
  return { start, run }
}

/** `killAll` ends the database's processes, and deletes their disks. */
const tell = async (title, programs, shop, { killAll, startAgain, status }) => {
  const load = shop.start("load")
  await load.waitForLine(/acknowledged/)
  const well = await awaitCondition(
    "the backup has followed the load for a while",
    async () => {
      const { code, text } = await programs.ctl(...status)
      const [, from, until] = /following.* restores (\S+) to (\S+)/.exec(text) ?? []
      return code === 0 && Date.parse(until) - Date.parse(from) >= loadMs ? text : undefined
    },
    90_000
  )
  const killedMs = Date.now()
  await Promise.all([load.kill(), killAll(load)])
  const { acknowledged } = JSON.parse(load.lines.findLast(({ text }) => text.startsWith("{")).text)

  await startAgain()
  const { after, before, found } = await shop.run("mistake")
  const lostSeconds = (killedMs - found.atMs) / 1_000
  expect(found.rows).toBeGreaterThan(0)
  expect(found).toMatchObject({ newest: found.rows, counter: found.rows })
  // The last status has promised this moment.
  expect(found.atMs).toBeGreaterThan(Date.parse(/restores (\S+) to/.exec(well)[1]))
  expect(after).toMatchObject({ rows: 1, newest: found.rows + 1 })

  await awaitCondition("the archive has the mistake", async () => {
    const { text } = await programs.ctl(...status)
    return Date.parse(/to (\S+Z)$/m.exec(text)?.[1]) >= after.atMs - 20 || undefined
  })
  const restore = await programs.ctl(...argumentsWith("restore s3://").slice(1, -1), before)
  expect(restore.code, restore.text).toBe(0)
  const undone = await shop.run("undo")
  expect(undone).toMatchObject({ rows: found.rows + 1, newest: found.rows + 1, counter: found.rows + 1 })
  console.log(
    [
      `${title}:`,
      `  under load: ${/^backup +(.*)$/m.exec(well)[1]}`,
      `  kill -9 after at least ${acknowledged} acknowledged orders, and the data deleted`,
      `  the new start has orders 1 to ${found.rows}; the last ${lostSeconds.toFixed(2)} s are lost`,
      `  after the wrong clear() and one more order: ${after.rows} row`,
      `  restore --at ${before}: ${restore.text.split("\n").find((line) => line.includes("restored"))}`,
      `  after the undo: ${undone.rows} rows`
    ].join("\n")
  )
}

const secretsOf = (s3) => ({
  ...s3.env,
  REEFKV_BACKUP_KEY: Buffer.from(crypto.getRandomValues(new Uint8Array(32))).toString("hex")
})
const expectNoSecret = (text, env) => {
  for (const secret of [env.REEFKV_BACKUP_KEY, env.AWS_SECRET_ACCESS_KEY]) expect(text.includes(secret)).toBe(false)
}

test.skipIf(minioPath === undefined)(
  withMinio("a directory"),
  async () => {
    await using s3 = await startMinio()
    const env = secretsOf(s3)
    await using programs = makePrograms(env)
    await tell("a directory", programs, shopOf(programs, blockWith('open("shop.db"')), {
      status: argumentsWith("shop.db status").slice(1),
      killAll: (load) => load.ended.then(() => rmSync(programs.at("shop.db"), { recursive: true })),
      startAgain: () => {}
    })
    expectNoSecret(programs.output(), env)
  },
  timeoutMs
)

test.skipIf(minioPath === undefined)(
  withMinio("three nodes"),
  async () => {
    await using s3 = await startMinio()
    const env = secretsOf(s3)
    await using programs = makePrograms(env)
    const peers = freeAddresses(3)
    const start = (host, i) => {
      const own = { "/var/lib/reefkv": `nodes/${i}`, "10.0.0.1": host, "10.0.0.1,10.0.0.2,10.0.0.3": peers.join() }
      return programs.reefkv(argumentsWith("reefkv node").map((word) => own[word] ?? word))
    }
    let nodes = []
    const startAll = async () => {
      nodes = peers.map(start)
      await Promise.all(nodes.map((node) => node.waitForLine(/^node of cluster/)))
    }
    const opening = `import { connect, open } from "reefkv"
      const db = await connect(${JSON.stringify(peers)}, { connectTimeoutMs: 60_000, timeoutMs: 60_000 })`
    await startAll()
    await tell("three nodes", programs, shopOf(programs, opening), {
      status: ["--pd", peers.join(), "status"],
      killAll: async () => {
        await Promise.all(nodes.map((node) => node.kill()))
        rmSync(programs.at("nodes"), { recursive: true })
      },
      startAgain: startAll
    })
    const paths = ["/status", "/backups", "/metrics", "/pd/api/v1/config"]
    const pages = await Promise.all(paths.map(async (path) => (await fetch(`http://${peers[0]}${path}`)).text()))
    // All nodes stop at once, and the archive still gets the last changes.
    for (const { code, stderr } of await Promise.all(nodes.map((node) => node.stop()))) {
      expect(code, stderr).toBe(0)
    }
    expect(programs.output()).toContain("the backup to s3://backups/shop has all changes")
    expectNoSecret([programs.output(), ...pages].join("\n"), env)
  },
  timeoutMs
)
