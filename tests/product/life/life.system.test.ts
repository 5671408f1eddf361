/** The lives from the data of the newest releases. */
import { expect, test } from "bun:test"
import { lives, livesInCi, testLives } from "./lives.ts"
import { episodeNames } from "./plan.ts"

test("the lives have all episodes", () => {
  expect(new Set(lives.flatMap(({ episodes }) => episodes))).toEqual(new Set(episodeNames))
})

testLives(lives.slice(-livesInCi))
