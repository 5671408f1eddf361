/** Three voters keep the safety rules in every order of events within the small bounds. */
import { test } from "bun:test"
import { smallBounds } from "./bounds.ts"
import { expectSafe } from "./expectSafe.ts"

for (const [name, bound] of Object.entries(smallBounds)) test(name, () => expectSafe(name, bound), 120_000)
