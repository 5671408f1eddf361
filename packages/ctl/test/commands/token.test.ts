/** Invalid tokens and lifetimes of tokens are refused before a request is sent. */
import { expect, test } from "bun:test"
import * as NodeServices from "@effect/platform-node/NodeServices"
import { connect } from "@reefkv/client"
import { Effect, Layer } from "effect"
import { Command } from "effect/cli"
import { TestConsole } from "effect/testing"
import { ctl } from "../../src/command.ts"
import { runAt } from "../support/runCtl.ts"

const problem = "a token has only ASCII letters, digits and punctuation, but character 2 is U+20AC"

test.each(["0", "500ms", "15", "1w", "1000001d"])("--expires %s is refused before the key is read", async (time) => {
  const printed = await runAt("127.0.0.1:1", "token", "shop", "--admin", "--sign-with", "absent.pem", "--expires", time)
  expect(String(printed)).toStartWith("ShowHelp")
})

test("the error for a wrong --expires names the value and the expected form once each", async () => {
  const args = ["token", "shop", "--admin", "--sign-with", "absent.pem", "--expires", "1w"]
  const { errors } = await Command.runWith(ctl, { version: "0", renderErrors: false })(args).pipe(
    Effect.flip,
    Effect.provide(Layer.mergeAll(NodeServices.layer, TestConsole.layer)),
    Effect.runPromise
  )
  expect(errors.map(({ message }) => message)).toEqual([
    'Invalid value for flag --expires: "1w". Expected: a time such as 15m, 12h or 30d'
  ])
})

test.each(["15m", "999999d", "90s", "1h30m"])("--expires %s is accepted", async (time) => {
  const printed = await runAt("127.0.0.1:1", "token", "shop", "--admin", "--sign-with", "absent.pem", "--expires", time)
  expect(printed).toStartWith("CtlError: --sign-with")
})

test("a token with a character that no header can have is refused, and the error has nothing else of it", async () => {
  expect(await runAt("127.0.0.1:1", "--token", "s€cret", "status")).toBe(`CtlError: --token: ${problem}`)
  for (const token of ["s€cret", () => "s€cret"]) {
    await expect(connect("127.0.0.1:1", { tls: {}, token })).rejects.toThrow(`there is no token: ${problem}`)
  }
})
