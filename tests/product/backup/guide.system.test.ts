/** The story of guideStory.ts with a directory. */
import { expect, test } from "bun:test"
import { rmSync } from "node:fs"
import { minioPath, startMinio, withMinio } from "../../../packages/backup/src/archive/testing/minio.ts"
import { sampleOf } from "../../../scripts/sample.ts"
import { argumentsWith, blockWith, expectNoSecret, secretsOf, shopOf, tell, timeoutMs } from "./guideStory.ts"
import { makePrograms } from "./programs.ts"

const stories = [
  ["a directory", 'keep: "30d"', "shop.db restore"],
  ["a directory without a volume", "durable: true", undefined]
] as const

for (const [title, opening, restore] of sampleOf(stories, (_, at) => at === 0)) {
  test.skipIf(minioPath === undefined)(
    withMinio(title),
    async () => {
      await using s3 = await startMinio()
      const env = secretsOf(s3)
      await using programs = makePrograms(env)
      await tell(title, programs, shopOf(programs, blockWith(opening)), {
        status: argumentsWith("shop.db status").slice(1),
        killAll: (load) => load.ended.then(() => rmSync(programs.at("shop.db"), { recursive: true })),
        startAgain: async () => {
          if (restore === undefined) return
          const { code, text } = await programs.ctl(...argumentsWith(restore).slice(1))
          expect(code, text).toBe(0)
        }
      })
      expectNoSecret(programs.output(), env)
    },
    timeoutMs
  )
}
