/** The story of guideStory.ts with a directory. */
import { test } from "bun:test"
import { rmSync } from "node:fs"
import { minioPath, startMinio, withMinio } from "@reefkv/archive/internal/testing"
import { argumentsWith, blockWith, expectNoSecret, secretsOf, shopOf, tell, timeoutMs } from "./guideStory.ts"
import { makePrograms } from "./programs.ts"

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
