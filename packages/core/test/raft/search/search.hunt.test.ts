/** Three voters keep the safety rules in every order of events within the large bounds. */
import { test } from "bun:test"
import { largeBounds } from "./bounds.ts"
import { expectSafe } from "./expectSafe.ts"

for (const [name, bound] of Object.entries(largeBounds)) test(name, () => expectSafe(name, bound), 900_000)
