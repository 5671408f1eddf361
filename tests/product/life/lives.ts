/** One life from each release's data, oldest first. They share the episodes among them. See main.ts. */
import { test } from "bun:test"
import { live } from "./live.ts"

export const lives = [
  { seed: 1, origin: "306224a8/embedded-killed", episodes: ["collect", "killGuest", "expire", "backup", "restart"] },
  { seed: 2, origin: "646aee5a/embedded-killed", episodes: ["copy", "audit", "killOwner", "poison"] },
  { seed: 3, origin: "4f46eaab/aged-killed", episodes: ["deploys", "jobs", "closeOwner", "timeout"] },
  { seed: 4, origin: "8d504068/aged-killed", episodes: ["backup"] },
  { seed: 5, origin: "8e2259ae/aged-killed", episodes: ["closeOwner"] },
  { seed: 6, origin: "384ad4f6/aged-killed", episodes: ["killOwner"] },
  { seed: 7, origin: "ba76eb20/aged-killed", episodes: ["restart"] },
  { seed: 8, origin: "906a403c/aged-killed", episodes: ["killOwner"] },
  { seed: 9, origin: "7d13fa79/aged-killed", episodes: ["restart"] },
  { seed: 10, origin: "fcf6233d/aged-killed", episodes: ["closeOwner"] },
  { seed: 11, origin: "8ea99af8/aged-killed", episodes: ["killOwner"] },
  { seed: 14, origin: "644d2310/aged-killed", episodes: ["restart"] },
  { seed: 15, origin: "7633188e/aged-killed", episodes: ["killOwner"] },
  { seed: 16, origin: "d6b86d60/aged-killed", episodes: ["closeOwner"] }
]

/** The number of the newest lives that CI plays. The hunt plays the others. */
export const livesInCi = 1

export const testLives = (some: typeof lives): void =>
  test.concurrent.each(some)("the life of seed $seed from $origin agrees with the model", (life) => live(life), 600_000)
