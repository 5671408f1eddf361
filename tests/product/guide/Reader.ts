/**
 * Runs the fenced blocks of a guide, in the order in which a person reads them. Exported variables hold for all later blocks, as in
 * one terminal. Servers go on until the test ends; all other commands must succeed.
 */
import { expect } from "bun:test"
import { readFileSync, rmSync, writeFileSync } from "node:fs"
import { homedir } from "node:os"
import { join } from "node:path"
import { type RealProcess, spawnProcess } from "@reefkv/node/testing"

export const repository = join(import.meta.dir, "../../..")
const startsServer = /^(?:npx )?reefkv (node|scheduler|store|start)\b(?!.* -- )/

export interface Block {
  readonly language: string
  readonly text: string
}

export class Reader implements AsyncDisposable {
  readonly servers: Array<RealProcess> = []
  /** The commands for a line that starts a server: the guide shows that of one machine. */
  machinesOf = (command: string): ReadonlyArray<string> => [command]
  private guide = ""
  private readonly project: string
  private readonly exports: Array<string> = []

  /** `name`: of a file in docs/guide. `project`: where programs find the package `reefkv`; this folder does too. */
  constructor(name: string, project = import.meta.dir) {
    this.turnTo(name)
    this.project = project
  }

  /** Continues on another page of docs/guide, with the same servers and variables. */
  turnTo(name: string): void {
    this.guide = readFileSync(join(repository, "docs/guide", name), "utf8")
  }

  /** Without those of its sections. */
  blocks(chapter: string): ReadonlyArray<Block> {
    const text = this.guide.split(`\n## ${chapter}\n`)[1]?.split(/\n##+ /)[0]
    if (text === undefined) throw new Error(`the guide has no chapter ${chapter}`)
    return Array.from(text.matchAll(/^```(\w*)\n(.*?)^```$/gms), ([, language = "", block = ""]) => ({
      language,
      text: block
    }))
  }

  /** Returns what each block has printed. `change`: replaces what the guide leaves to the reader. */
  async read(chapter: string, change = (text: string) => text): Promise<ReadonlyArray<string>> {
    const printed: Array<string> = []
    for (const { language, text } of this.blocks(chapter)) {
      if (language === "sh") printed.push(await this.runCommands(change(text)))
      if (language === "ts") printed.push(await this.runProgram(text))
    }
    return printed
  }

  async runCommands(block: string, folder = homedir()): Promise<string> {
    let output = ""
    for (const command of block
      .replaceAll(/\\\n\s*/g, "")
      .trim()
      .split("\n")) {
      if (command.startsWith("export ")) this.exports.push(command)
      else if (startsServer.test(command)) {
        const servers = this.machinesOf(command).map((own) => this.spawn(`exec ${own}`, folder))
        this.servers.push(...servers)
        await Promise.all(servers.map((server) => server.waitForLine(/ listening on | is ready/)))
      } else output += await this.outputOf(this.spawn(command, folder), command)
    }
    return output
  }

  async runProgram(source: string): Promise<string> {
    const file = join(this.project, `example-${process.pid}.ts`)
    writeFileSync(file, source)
    try {
      return await this.outputOf(this.spawn(`exec "${process.execPath}" "${file}"`, this.project), source)
    } finally {
      rmSync(file)
    }
  }

  private spawn(command: string, cwd: string): RealProcess {
    const script = [...this.exports, command].join("\n")
    return spawnProcess({ name: command, main: "bash", args: ["-ec", script], cwd })
  }

  private async outputOf(child: RealProcess, command: string): Promise<string> {
    const { code, lines } = await child.awaitEnd()
    expect({ command, code, lines }).toMatchObject({ command, code: 0 })
    return lines.map((line) => `${line}\n`).join("")
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.servers.map((server) => (server.isRunning() ? server.kill() : server.ended)))
  }
}
