/** Builds and runs `bench/go`, which has go-ycsb's client, drivers and workloads as they are published. */
import { join } from "node:path"

const source = join(import.meta.dir, "../../go")

export interface YcsbRun {
  readonly seconds: number
  readonly done: number
  /** Transactions that have lost against another one. go-ycsb does not repeat them. */
  readonly conflicts: number
  readonly failed: number
  /** Over all calls, including conflicts and failures. */
  readonly p99Ms: number
  readonly clientCpuSeconds: number
}

export type Settings = Readonly<Record<string, string | number | boolean>>

export interface GoYcsb {
  readonly version: string
  readonly run: (workload: string, settings: Settings) => Promise<YcsbRun>
}

const outputOf = async (command: ReadonlyArray<string>): Promise<{ text: string; cpuSeconds: number }> => {
  const child = Bun.spawn([...command], { cwd: source, stdout: "pipe", stderr: "pipe" })
  const [text, errors] = await Promise.all([child.stdout.text(), child.stderr.text()])
  if ((await child.exited) !== 0) throw new Error(`${command.join(" ")} failed:\n${errors}`)
  if (errors !== "" && command[0] !== "go") process.stderr.write(`  ${errors.split("\n")[0]}\n`)
  return { text: text.trim(), cpuSeconds: Number(child.resourceUsage()?.cpuTime.total ?? 0) / 1e6 }
}

export const buildGoYcsb = async (directory: string): Promise<GoYcsb> => {
  const program = join(directory, "ycsb")
  await outputOf(["go", "build", "-o", program, "."])
  const listed = await outputOf(["go", "list", "-m", "-f", "{{.Version}}\n{{.Dir}}", "github.com/pingcap/go-ycsb"])
  const [version = "", home = ""] = listed.text.split("\n")
  return {
    version,
    run: async (workload, settings) => {
      const file = join(home, "workloads", `workload${workload}`)
      const { cpuSeconds, text } = await outputOf([
        program,
        file,
        ...Object.entries(settings).map((one) => one.join("="))
      ])
      return { ...JSON.parse(text.slice(text.lastIndexOf("\n") + 1)), clientCpuSeconds: cpuSeconds }
    }
  }
}
