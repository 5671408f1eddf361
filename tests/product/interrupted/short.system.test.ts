/** A few seeds of interruptCalls.ts. long.hunt.test.ts has more. */
import { test } from "bun:test"
import { ciOrHunt } from "../../../scripts/sample.ts"
import { interruptDatabase, interruptTransactions } from "./interruptCalls.ts"

test(
  "every call of a transaction settles without an unhandled rejection, wherever the transaction ends",
  () => interruptTransactions(1, 8),
  120_000
)

test.each(ciOrHunt([28], [1, 2, 28]))(
  "every call settles without an unhandled rejection, wherever the database closes: seed %d",
  (seed) => interruptDatabase(seed),
  120_000
)
