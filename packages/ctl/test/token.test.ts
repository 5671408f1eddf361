/** A text that cannot be a token is refused before it is sent. */
import { expect, test } from "bun:test"
import { connect } from "@reefkv/client"
import { runAt } from "./support/runCtl.ts"

const problem = "a token has only ASCII letters, digits and punctuation, but character 2 is U+20AC"

test("a token with a character that no header can have is refused, and the error has nothing else of it", async () => {
  expect(await runAt("127.0.0.1:1", "--token", "s€cret", "status")).toBe(`CtlError: --token: ${problem}`)
  for (const token of ["s€cret", () => "s€cret"]) {
    await expect(connect("127.0.0.1:1", { token })).rejects.toThrow(`there is no token: ${problem}`)
  }
})
