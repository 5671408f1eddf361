import { expect, test } from "bun:test"
import { stripVTControlCharacters } from "node:util"
import * as NodeServices from "@effect/platform-node/NodeServices"
import { Effect } from "effect"
import { CliOutput, Command } from "effect/cli"
import { nodeCommand, schedulerCommand, storeCommand } from "../../src/programs.ts"
import { formatHelp } from "../../src/runtime/helpText.ts"

const helpDocOf = async (command) => {
  const docs = []
  await Command.runWith(command, { version: "1" })(["--help"]).pipe(
    Effect.provide(CliOutput.layerPresenter({ present: ({ helpDoc }) => Effect.sync(() => void docs.push(helpDoc)) })),
    Effect.provide(NodeServices.layer),
    Effect.runPromise
  )
  return docs[0]
}

const wordsOf = (text: string) => text.trim().split(/\s+/).sort()

test.each([
  ["store", storeCommand, 8],
  ["scheduler", schedulerCommand, 7],
  ["node", nodeCommand, 7]
])("the help of %s has its common flags first, fits the terminal and loses no word", async (_, command, common) => {
  const doc = await helpDocOf(command({}))
  const unwrapped = CliOutput.defaultFormatter({ colors: false }).formatHelpDoc(doc)
  for (const columns of [80, 140]) {
    const help = formatHelp(doc, columns, false)
    expect(help.split("\n").filter((line) => line.length > columns)).toEqual([])
    expect(help.split("MORE FLAGS")[0].match(/^ {2}--/gm)).toHaveLength(common)
    expect(wordsOf(help)).toEqual(wordsOf(`${unwrapped} MORE FLAGS`))
    expect(stripVTControlCharacters(formatHelp(doc, columns, true))).toBe(help)
  }
})
