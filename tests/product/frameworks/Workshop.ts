/**
 * A folder with the frameworks of `package.json` and the package, in which applications are built one after another. They share
 * one installation, because it has 40,000 files.
 */
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join } from "node:path"
import { freeAddresses, type RealProcess, spawnProcess } from "@reefkv/node/testing"
import { run, writeTarball } from "../installable.ts"

/** The builds are tested only on this system. */
export const canInstall = process.platform === "linux" && process.arch === "x64"
/** Builds run at a low priority beside other tests. */
export const buildTimeoutMs = 900_000

/** The path of a file in an application → its text. */
export type Files = Readonly<Record<string, string>>

export interface Server {
  readonly process: RealProcess
  readonly address: string
}

/** No framework reports its use or asks for updates. For Next.js the latter is a setting: see `nextConfig`. */
const offline = {
  ASTRO_DISABLE_UPDATE_CHECK: "true",
  ASTRO_TELEMETRY_DISABLED: "1",
  DO_NOT_TRACK: "1",
  NEXT_TELEMETRY_DISABLED: "1",
  NO_UPDATE_NOTIFIER: "1",
  NUXT_IGNORE_UPDATE_CHECK: "1",
  NUXT_TELEMETRY_DISABLED: "1"
}

export const next = "node_modules/next/dist/bin/next"

/** Has no setting for the package. */
export const nextConfig = (settings: object = {}): Files => ({
  "next.config.js": `export default ${JSON.stringify({ ...settings, agentRules: false, experimental: { agentUpgrade: false } })}`
})

export class Workshop {
  readonly root = mkdtempSync(join(tmpdir(), "reefkv-frameworks-"))
  /** The application that has the installation. */
  folder = join(this.root, "installed")
  private readonly processes: Array<RealProcess> = []

  /** `install` gives the arguments of `bun add`. It gets a folder for the package. `pins` has the lock file. */
  constructor(install = (folder: string) => [writeTarball(folder)], pins = import.meta.dir) {
    try {
      for (const name of ["package.json", "bun.lock"]) cpSync(join(pins, name), join(this.folder, name))
      run([process.execPath, "install", "--frozen-lockfile"], this.folder)
      run([process.execPath, "add", ...install(this.root)], this.folder)
    } catch (error) {
      rmSync(this.root, { recursive: true, force: true })
      throw error
    }
  }

  /** Starts a new application with these files. The one before is deleted, so its output cannot depend on it any more. */
  begin(files: Files = {}): void {
    const before = this.folder
    this.folder = mkdtempSync(join(this.root, "application-"))
    for (const name of ["package.json", "node_modules"]) renameSync(join(before, name), join(this.folder, name))
    rmSync(before, { recursive: true })
    this.write(files)
  }

  write(files: Files): void {
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(dirname(join(this.folder, path)), { recursive: true })
      writeFileSync(join(this.folder, path), text)
    }
  }

  read(path: string): string {
    return readFileSync(join(this.folder, path), "utf8")
  }

  has(path: string): boolean {
    return existsSync(join(this.folder, path))
  }

  /** Moves the output of a build away from the application and its installation, as to another machine. Returns its new path. */
  ship(output: string): string {
    const shipped = join(mkdtempSync(join(this.root, "shipped-")), "output")
    renameSync(join(this.folder, output), shipped)
    return shipped
  }

  /** Starts Node with these arguments. */
  spawn(args: ReadonlyArray<string>, env: Record<string, string> = {}): RealProcess {
    const child = spawnProcess({
      name: args.join(" "),
      main: Bun.which("node"),
      args,
      cwd: this.folder,
      // Generators remember their answers in the user's settings.
      env: { ...offline, NO_COLOR: "1", XDG_CONFIG_HOME: join(this.root, "settings"), ...env }
    })
    this.processes.push(child)
    return child
  }

  /** Returns what the build has printed. */
  async build(args: ReadonlyArray<string>, env: Record<string, string> = {}): Promise<string> {
    const { code, lines } = await this.spawn(args, env).awaitEnd(buildTimeoutMs)
    if (code !== 0) throw new Error(`${args.join(" ")} failed:\n${lines.join("\n")}`)
    return lines.join("\n")
  }

  /** Resolves when the server accepts connections, which it does on loopback only. */
  async serve(args: ReadonlyArray<string>, env: Record<string, string> = {}): Promise<Server> {
    const [address = ""] = freeAddresses(1)
    const [HOST = "", PORT = ""] = address.split(":")
    const host = args[0] === next ? ["--hostname", HOST] : args[1] === "dev" ? ["--host", HOST, "--port", PORT] : []
    const child = this.spawn([...args, ...host], { HOST, HOSTNAME: HOST, PORT, ...env })
    await child.waitForLine(/ready in|listening on|\[react-router-serve\]|Local:? +http/i)
    return { process: child, address }
  }

  /** Ends what a failed test has left. `next dev` has a process of its own, which it ends only on SIGTERM. */
  async stopAll(): Promise<void> {
    await Promise.allSettled(this.processes.splice(0).map((child) => child.stop()))
  }

  async remove(): Promise<void> {
    await this.stopAll()
    rmSync(this.root, { recursive: true, force: true })
  }
}

/** GET, or POST with a body. Returns the JSON of a successful answer. */
export const call = async ({ address, process: child }: Server, path: string, body?: object) => {
  const post = { method: "POST", body: JSON.stringify(body), headers: { "content-type": "application/json" } }
  const response = await fetch(`http://${address}${path}`, { keepalive: false, ...(body === undefined ? {} : post) })
  if (response.ok) return response.json()
  throw new Error(`${path}: status ${response.status}; output:\n${child.lines.map(({ text }) => text).join("\n")}`)
}
