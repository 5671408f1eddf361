/** Twenty overlapping deploys with `durable` on a real S3 server, with kills, freezes and outages. It prints the pauses of the writes. */
import { expect, test } from "bun:test"
import { minioPath, startMinio, withMinio } from "../../../packages/backup/src/archive/testing/minio.ts"
import { startProxy } from "../../../packages/backup/src/archive/testing/proxy.ts"
import { open } from "../../../packages/reefkv/src/index.ts"
import { orders } from "./container.ts"
import { startContainer } from "./containers.ts"
import { makePrograms } from "./programs.ts"

const outageMs = 4_000
/** A holder that is back gets this time to acknowledge what it should not. */
const afterlifeMs = 2_500

const cutOff = (direction) => async (old, next) => {
  old.proxy.drops = direction
  await next.prints("acknowledged", 20)
  old.proxy.drops = "nothing"
  await Bun.sleep(afterlifeMs)
  await old.process.kill()
}

const fates = Object.entries({
  "the holder closes": (old) => old.process.stop(),
  "the holder is killed": (old) => old.process.kill(),
  "the holder freezes": async (old, next) => {
    old.process.signal("SIGSTOP")
    await next.prints("acknowledged", 20)
    old.process.signal("SIGCONT")
    await Bun.sleep(afterlifeMs)
    await old.process.stop()
  },
  "the bucket is away": async (old, _next, minio) => {
    await minio.kill()
    await Bun.sleep(outageMs)
    await minio.restart()
    await old.process.stop()
  },
  "the holder's requests are lost": cutOff("requests"),
  "the successor is killed": (_old, next) => next.process.kill(),
  "the holder's answers are lost": cutOff("answers")
})

test.skipIf(minioPath === undefined)(
  withMinio("twenty durable deploys lose no acknowledged row"),
  async () => {
    await using stack = new AsyncDisposableStack()
    const minio = stack.use(await startMinio())
    const programs = stack.use(makePrograms())
    const to = minio.location("shop")
    const all = []
    const start = async () => {
      const proxy = stack.use(await startProxy(minio.s3.endpoint, 20))
      const backup = { to, durable: true, s3: { ...minio.s3, endpoint: proxy.endpoint } }
      all.push({ ...startContainer(programs, `c${all.length}`, backup), proxy })
      await all.at(-1).prints("ready")
      return all.at(-1)
    }
    const rows = () => all.flatMap((one) => one.acknowledged())
    const longestPauseSince = (sinceMs: number): number => {
      const times = rows()
        .map(({ atMs }) => atMs)
        .sort((a, b) => a - b)
      return times.reduce((most, ms, i) => (i > 0 && ms > sinceMs ? Math.max(most, ms - times[i - 1]) : most), 0)
    }

    let serving = await start()
    await serving.prints("acknowledged", 20)
    for (let deploy = 0; deploy < 20; deploy++) {
      const [[fate, strike], beganMs] = [fates[deploy % fates.length], Date.now()]
      const next = await start()
      await serving.prints("acknowledged", 100)
      expect(next.acknowledged()).toEqual([])
      await strike(serving, next, minio)
      if (next.process.isRunning()) serving = next
      await serving.prints("acknowledged", 20)
      console.log(`deploy ${deploy + 1}, ${fate}: a pause of ${longestPauseSince(beganMs)} ms`)
    }
    await serving.process.kill()

    await using db = await open(programs.at("restored"))
    await db.restore(to, { s3: minio.s3 })
    const found = new Set((await db.in(orders).list().keys()).flat())
    const missing = rows().filter(({ id }) => !found.has(id))
    console.log(
      `${rows().length} acknowledged rows, ${missing.length} missing, longest pause ${longestPauseSince(0)} ms`
    )
    expect(missing).toEqual([])
    expect(Number(await db.total(["orders"]))).toBe(found.size)
  },
  900_000
)
