/** Configuration files as people save them, and the paths in them. */
import { expect, test } from "bun:test"
import { mkdirSync, mkdtempSync, rmSync } from "node:fs"
import { homedir, tmpdir } from "node:os"
import { join } from "node:path"
import * as NodeServices from "@effect/platform-node/NodeServices"
import { storeKeys } from "@reefkv/config"
import { expandHome } from "@reefkv/disk/internal"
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

test("a configuration is read in UTF-8 and UTF-16, with each line end", async () => {
  for (const end of ["\n", "\r\n", "\r"]) {
    for (const encoding of ["utf8", "utf16le"] as const) {
      expect(await dataDirIn(Buffer.from(`\ufeff[storage]${end}data-dir = "Bücher"`, encoding))).toBe("Bücher")
    }
  }
})

test("bytes that are not UTF-8 are refused in a value, and accepted in a comment", async () => {
  const latin1 = (directory: string) => Buffer.from(`# Größe\n[storage]\ndata-dir = "${directory}" # für uns`, "latin1")
  expect(await dataDirIn(latin1("books"))).toBe("books")
  expect(await dataDirIn(latin1("#Bücher"))).toBe(
    "a.toml: line 3: the text is not UTF-8 at column 15; save it as UTF-8"
  )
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
