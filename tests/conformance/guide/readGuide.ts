/**
 * Runs the commands and programs of docs/guide/test.md as they stand there, each in a project of its language. The command `reefkv`
 * is the one of this repository.
 */

import { chmod, copyFile, mkdir, readFile } from "node:fs/promises"
import { dirname, join } from "node:path"
import { commandOf } from "@reefkv/node/testing"
import { scaled } from "../../../packages/node/src/testing/deadlines.ts"
import type { Language } from "../programs.ts"

const root = join(import.meta.dir, "../../..")
/** With empty caches, `go test` first analyses all dependencies. */
const timeoutMs = scaled(900_000)

interface Project {
  /** The first words of its command in the guide. */
  readonly command: string
  /** Where the example belongs, if the guide shows it. The others are among the `files`, and the guide links to them. */
  readonly example?: string
  /** Files of this folder's parent that the project needs, by their place in the project. */
  readonly files: Readonly<Record<string, string>>
}

const projects: Readonly<Record<Language, Project>> = {
  go: {
    command: "reefkv start -- go ",
    example: "order_test.go",
    files: { "go.mod": "go/v2.0.7.mod", "go.sum": "go/v2.0.7.sum" }
  },
  java: {
    command: "reefkv start -- mvn ",
    files: { "pom.xml": "guide/pom.xml", "src/test/java/OrderTest.java": "guide/OrderTest.java" }
  },
  python: { command: "reefkv start -- python ", files: { "test_order.py": "guide/test_order.py" } },
  rust: {
    command: "reefkv start -- cargo ",
    files: {
      "Cargo.toml": "rust/Cargo.toml",
      "Cargo.lock": "rust/Cargo.lock",
      "src/lib.rs": "guide/lib.rs",
      "tests/order.rs": "guide/order.rs"
    }
  }
}

const writeCommand = async (directory: string): Promise<void> => {
  const command = join(directory, "reefkv")
  const words = commandOf(join(root, "packages/reefkv/src/cli/reefkv.ts")).map((word) => `"${word}"`)
  await Bun.write(command, `#!/bin/sh\nexec ${words.join(" ")} "$@"\n`)
  await chmod(command, 0o755)
}

const blocks = async () => {
  const guide = await readFile(join(root, "docs/guide/test.md"), "utf8")
  return Array.from(guide.matchAll(/^```(\w+)\n(.*?)^```$/gms), ([, name, text = ""]) => ({ name, text }))
}

/** The commands of the block that begins so. */
export const commandsOf = async (start: string): Promise<string> => {
  const found = (await blocks()).find(({ name, text }) => name === "sh" && text.startsWith(start))
  if (found === undefined) throw new Error(`docs/guide/test.md has no commands that begin with ${start}`)
  return found.text
}

/** A project with the example of the guide, and the command `reefkv`. */
export const writeProject = async (language: Language, directory: string): Promise<void> => {
  const { example, files } = projects[language]
  if (example !== undefined) {
    const program = (await blocks()).find(({ name }) => name === language)?.text
    if (program === undefined) throw new Error(`docs/guide/test.md has no example for ${language}`)
    await Bun.write(join(directory, example), program)
  }
  for (const [to, from] of Object.entries(files)) {
    await mkdir(dirname(join(directory, to)), { recursive: true })
    await copyFile(join(import.meta.dir, "..", from), join(directory, to))
  }
  await writeCommand(directory)
}

/** Runs commands of the guide in a project, and prints what they print if they fail. `env`: beside that of this process. */
export const runCommands = async (
  commands: string,
  directory: string,
  env: Readonly<Record<string, string>> = {}
): Promise<boolean> => {
  const child = Bun.spawn(["bash", "-ec", commands], {
    cwd: directory,
    env: { ...process.env, PATH: `${directory}:${process.env["PATH"]}`, ...env },
    stdout: "pipe",
    stderr: "pipe",
    timeout: timeoutMs
  })
  const [output, errors] = await Promise.all([new Response(child.stdout).text(), new Response(child.stderr).text()])
  const isGood = (await child.exited) === 0
  console.log(`${isGood ? "ok  " : "FAIL"} docs/guide/test.md: ${commands.trim().split("\n")[0]}`)
  if (!isGood) console.log(output + errors)
  return isGood
}

/** `directory`: for the project. `builtFolder`: where the clients for Rust and Python are built already. */
export const readGuide = async (language: Language, directory: string, builtFolder: string): Promise<boolean> => {
  await writeProject(language, directory)
  return runCommands(await commandsOf(projects[language].command), directory, {
    CARGO_TARGET_DIR: join(builtFolder, "client-rust"),
    PATH: `${directory}:${join(builtFolder, "client-py", "bin")}:${process.env["PATH"]}`
  })
}
