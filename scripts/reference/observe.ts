/** Runs one of our programs, and returns what it has built: its commands, and what its servers serve. */
import { mkdtemp, rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"

export interface Parameter {
  readonly name: string
  readonly aliases: ReadonlyArray<string>
  readonly type: string
  readonly choices: ReadonlyArray<string>
  readonly description: string
  readonly isRequired: boolean
  /** Empty if there is none, or it depends on other flags. */
  readonly defaultText: string
}

export interface CommandDoc {
  /** `reefkv ctl raft log` */
  readonly path: string
  readonly alias: string | undefined
  readonly usage: string
  readonly description: string
  readonly arguments: ReadonlyArray<Parameter>
  /** Those that it shares hold for its subcommands too. */
  readonly flags: ReadonlyArray<Parameter>
  readonly examples: ReadonlyArray<{ readonly command: string; readonly description?: string | undefined }>
}

export interface Observed {
  readonly commands: ReadonlyArray<CommandDoc>
  /** `/tikvpb.Tikv/RawGet` */
  readonly grpcMethods: ReadonlyArray<string>
  /** `GET /status` */
  readonly routes: ReadonlyArray<string>
}

/** The variable with the file into which observer.ts writes. */
export const observedVariable = "OBSERVED_FILE"

export const observe = async (main: string, ...args: ReadonlyArray<string>): Promise<Observed> => {
  const folder = await mkdtemp(join(tmpdir(), "reefkv-reference-"))
  const file = join(folder, "observed.json")
  // Variables such as REEFKV_PD would change defaults.
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith("REEFKV_")))
  try {
    const child = Bun.spawn([process.execPath, "--preload", join(import.meta.dir, "observer.ts"), main, ...args], {
      env: { ...env, [observedVariable]: file },
      stdout: "ignore",
      stderr: "pipe"
    })
    const [errors, code] = await Promise.all([child.stderr.text(), child.exited])
    if (code !== 0) throw new Error(`${main} ${args.join(" ")} ended with ${code}:\n${errors}`)
    return await Bun.file(file).json()
  } finally {
    await rm(folder, { recursive: true })
  }
}
