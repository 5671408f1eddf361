/** One life from each release's data. They share the episodes among them. See README.md. */
import { expect, test } from "bun:test"
import { live } from "./live.ts"
import { episodeNames } from "./plan.ts"

const lives = [
  { seed: 1, origin: "306224a8/embedded-killed", episodes: ["collect", "killGuest", "expire", "backup", "restart"] },
  { seed: 2, origin: "646aee5a/embedded-killed", episodes: ["copy", "audit", "killOwner", "poison"] },
  { seed: 3, origin: "4f46eaab/aged-killed", episodes: ["deploys", "jobs", "closeOwner", "timeout"] },
  { seed: 4, origin: "8d504068/aged-killed", episodes: ["backup"] },
  { seed: 5, origin: "8e2259ae/aged-killed", episodes: ["closeOwner"] },
  { seed: 6, origin: "384ad4f6/aged-killed", episodes: ["killOwner"] },
  { seed: 7, origin: "ba76eb20/aged-killed", episodes: ["restart"] }
]

test("the lives have all episodes", () => {
  expect(new Set(lives.flatMap(({ episodes }) => episodes))).toEqual(new Set(episodeNames))
})

test.concurrent.each(lives)("the life of seed $seed from $origin agrees with the model", (life) => live(life), 600_000)
