import { expect, test } from "bun:test"
import * as NodeServices from "@effect/platform-node/NodeServices"
import { Effect, Layer } from "effect"
import { Command } from "effect/cli"
import { TestConsole } from "effect/testing"
import { ctl } from "../../src/command.ts"

test.each([
  ["date-order", "ymd"],
  ["header-line", "0"],
  ["header-line", "1.5"]
])("import refuses --%s %s", async (option, value) => {
  const args = ["import", "none.csv", "--collection=people", `--${option}=${value}`]
  const failure = await Command.runWith(ctl, { version: "0", renderErrors: false })(args).pipe(
    Effect.flip,
    Effect.provide(Layer.merge(NodeServices.layer, TestConsole.layer)),
    Effect.runPromise
  )
  expect(failure.errors).toMatchObject([{ _tag: "InvalidValue", option }])
})
