/** The story of guideStory.ts with three nodes. */
import { expect, test } from "bun:test"
import { rmSync } from "node:fs"
import { awaitCondition, freeAddresses } from "@reefkv/node/testing"
import { minioPath, startMinio, withMinio } from "../../../packages/backup/src/archive/testing/minio.ts"
import { argumentsWith, expectNoSecret, secretsOf, shopOf, tell, timeoutMs } from "./guideStory.ts"
import { makePrograms } from "./programs.ts"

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
      startAgain: async () => {
        await startAll()
        const refusal = () => /`reefkv ctl (backup declare-dead .*?)`/.exec(programs.output()) ?? undefined
        const [, command] = await awaitCondition("the refusal of the new cluster", refusal, 60_000)
        const { code, text } = await programs.ctl(...command.split(" "))
        expect(code, text).toBe(0)
        const isServing = async () => (await programs.ctl("--pd", peers.join(), "status")).code === 0 || undefined
        await awaitCondition("the restored cluster", isServing, 90_000)
      }
    })
    const paths = ["/status", "/backups", "/metrics", "/pd/api/v1/config"]
    const pages = await Promise.all(paths.map(async (path) => (await fetch(`http://${peers[0]}${path}`)).text()))
    // All nodes stop at once, and the archive still gets the last changes.
    for (const { code, stderr } of await Promise.all(nodes.map((node) => node.stop()))) {
      expect(code, stderr).toBe(0)
      expect(stderr).toMatch(/the backup to s3:\/\/backups\/shop has all acknowledged writes|other nodes continue/)
      expect(stderr).not.toContain("may lack acknowledged writes")
    }
    expectNoSecret([programs.output(), ...pages].join("\n"), env)
  },
  timeoutMs
)
