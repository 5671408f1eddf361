import { expect, test } from "bun:test"
import { withoutAssignedFields } from "../../../packages/reefkv/scripts/assignedFields.ts"

test("spaces replace a field that the constructor assigns, and the instance has the same properties", () => {
  const code = "class A { a; b; c = 3; constructor(x) { const y = x + 1; this.a = y } }"
  const changed = withoutAssignedFields(code)
  expect(changed).toBe(code.replace("a;", "  "))
  expect({ ...new Function(`${changed}; return new A(1)`)() }).toStrictEqual({ a: 2, b: undefined, c: 3 })
})

test.each([
  "class A { a = 1; constructor() { this.a = this.a + 1 } }",
  "class A { a; constructor(x) { if (x) this.a = 1 } }",
  "class A { a; constructor(x) { if (x) return; this.a = 1 } }",
  "class A { a; constructor() { this.a &&= 1 } }",
  "class A { a; constructor(other) { other.a = 1 } }",
  "class A { a; constructor(a) { this[a] = 1 } }",
  "class A { [a]; constructor() { this.a = 1 } }",
  "class A { a; reset() { this.a = 1 } }",
  "class A { #a; a; constructor() { this.#a = 1 } }",
  "class A { #a; constructor() { this.a = 1 } }",
  "class A { static a; constructor() { this.a = 1 } }",
  "class A extends Error { stack; constructor() { super(); this.stack = 1 } }"
])("the fields stay in %s", (code) => {
  expect(withoutAssignedFields(code)).toBe(code)
})
