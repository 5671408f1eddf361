import { test } from "bun:test"
import { whyNoStrace } from "../src/power/strace.ts"

const obstacle = whyNoStrace()
if (obstacle !== undefined) {
  const message = `Power loss and failed syncs are not tested: ${obstacle}`
  if (process.env["CI"]) throw new Error(message)
  console.warn(message)
}

/** A test that needs strace. These tests mostly wait, so they run side by side. */
export const tracedTest = (name: string, body: () => Promise<void>): void =>
  test.concurrent.skipIf(obstacle !== undefined)(name, body, 300_000)
