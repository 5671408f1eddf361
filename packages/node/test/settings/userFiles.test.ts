/** Configuration files as people save them, and the paths in them. */
import { expect, test } from "bun:test"
import { mkdirSync, mkdtempSync, rmSync } from "node:fs"
import { homedir, tmpdir } from "node:os"
import { join } from "node:path"
import * as NodeServices from "@effect/platform-node/NodeServices"
import { expandHome } from "@reefkv/base"
import { storeKeys } from "@reefkv/server"
import { Effect, FileSystem } from "effect"
import { Command } from "effect/cli"
import { configCommand } from "../../src/settings/command.ts"

/** The data directory that a store reads from the file, or the error. */
const dataDirIn = async (bytes: Uint8Array): Promise<string> => {
  let said = ""
  const command = configCommand("store", "", { storage: storeKeys.storage }, {}, ({ storage }) =>
    Effect.sync(() => {
      said = storage.dataDir
    })
  )
  return Command.runWith(command, { version: "0" })(["--config", "a.toml"]).pipe(
    Effect.match({ onSuccess: () => said, onFailure: ({ message }) => message }),
    Effect.provide(FileSystem.layerNoop({ readFile: () => Effect.succeed(bytes) })),
    Effect.provide(NodeServices.layer),
    Effect.runPromise
  )
}

test("a configuration is read with a byte order mark and each line end", async () => {
  for (const end of ["\n", "\r\n", "\r"]) {
    expect(await dataDirIn(Buffer.from(`\ufeff[storage]${end}data-dir = "Bücher"`))).toBe("Bücher")
  }
})

test.each([
  [2, Buffer.from('[storage]\ndata-dir = "Bücher"', "latin1")],
  [1, Buffer.from("# Größe\n[storage]", "latin1")],
  [1, Buffer.from("\ufeff[storage]", "utf16le")],
  [1, Buffer.from("[storage]", "utf16le")]
])("a configuration that is not UTF-8 is refused in line %d (%#)", async (line, bytes) => {
  expect(await dataDirIn(bytes)).toBe(`a.toml: line ${line}: the text is not UTF-8; save the file as UTF-8`)
})

test("~ is the home directory, unless a release has made a directory with that name", () => {
  const [before, folder] = [process.cwd(), mkdtempSync(join(tmpdir(), "reefkv-home-"))]
  process.chdir(folder)
  try {
    expect(["~/reef", "~", "~reef", "a/~"].map(expandHome)).toEqual([
      join(homedir(), "reef"),
      homedir(),
      "~reef",
      "a/~"
    ])
    mkdirSync("~/reef", { recursive: true })
    expect(["~/reef", "~/other"].map(expandHome)).toEqual(["~/reef", join(homedir(), "other")])
  } finally {
    process.chdir(before)
    rmSync(folder, { recursive: true })
  }
})
