/**
 * docs/guide/{backup,restore}.md with a real S3 server: an application under load is killed and loses its disk, starts again with
 * its data, and undoes a wrong `clear()`. The programs and commands are those of the guide. The tests print what they have seen.
 */
import { expect } from "bun:test"
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { awaitCondition } from "@reefkv/node/testing"

export const timeoutMs = 240_000
const loadMs = 1_500
const guide = ["backup", "restore"]
  .map((name) => readFileSync(join(import.meta.dir, `../../../docs/guide/${name}.md`), "utf8"))
  .join("")
const blocks = [...guide.matchAll(/^```\w+\n(.*?)^```$/gms)].map(([, text]) => text.replaceAll(/ \\\n +/g, " ").trim())
export const blockWith = (part) => blocks.find((text) => text.includes(part))
export const argumentsWith = (part) => blockWith(part).split(" ").slice(1)

/** `opening` makes `db`. */
export const shopOf = (programs, opening) => {
  mkdirSync(programs.at("node_modules"))
  symlinkSync(join(import.meta.dir, "../../../packages/reefkv"), programs.at("node_modules/reefkv"))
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
export const tell = async (title, programs, shop, { killAll, startAgain, status }) => {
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
  const restore = await programs.ctl(...argumentsWith("before.db restore").slice(1, -1), before)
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

export const secretsOf = (s3) => ({
  ...s3.env,
  REEFKV_BACKUP_KEY: Buffer.from(crypto.getRandomValues(new Uint8Array(32))).toString("hex")
})
export const expectNoSecret = (text, env) => {
  for (const secret of [env.REEFKV_BACKUP_KEY, env.AWS_SECRET_ACCESS_KEY]) expect(text.includes(secret)).toBe(false)
}
