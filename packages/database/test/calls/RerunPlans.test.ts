import { expect, test } from "bun:test"
import { RerunPlans } from "../../src/calls/RerunPlans.ts"

test("if a run has kept its first plan in vain, only the next run plans as usual", () => {
  const plans = new RerunPlans()
  const invalidation = { key: Uint8Array.of(1), firstRowsMax: 100 }
  plans.prepare(invalidation)
  expect(plans.invalidation).toBe(invalidation)
  plans.hasKeptFirst = true
  plans.prepare(invalidation)
  expect(plans.invalidation).toBeUndefined()
  plans.prepare(invalidation)
  expect(plans.invalidation).toBe(invalidation)
})
