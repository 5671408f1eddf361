/** How strace is called, and how its output becomes events. It prints all paths and data as `\xNN`, so they contain no punctuation. */
import { spawnSync } from "node:child_process"
import { resolve } from "node:path"
import type { DiskEvent } from "./disk/DiskEvent.ts"

const calls = `open openat write writev pwrite64 pwritev ftruncate fsync fdatasync mkdir mkdirat rmdir unlink unlinkat
  rename renameat renameat2 link linkat`.split(/\s+/)

/** With `?`, strace accepts a call that the processor's architecture lacks. */
export const strace = (output: string): ReadonlyArray<string> => [
  ...["strace", "--follow-forks", "--seccomp-bpf", "-qq", "-y", "-xx", "--string-limit=99999999", "--signal=none"],
  `--trace=${calls.map((name) => `?${name}`).join()}`,
  `--output=${output}`
]

/** Undefined if this machine can record a program. */
export const whyNoStrace = (): string | undefined => {
  if (process.platform !== "linux") return "it needs Linux, for strace"
  const { error, status, stderr } = spawnSync("strace", [...strace("/dev/null").slice(1), "true"], { encoding: "utf8" })
  if (error !== undefined) return "strace is not installed (Debian has it in the package strace)"
  return status === 0 ? undefined : `strace cannot trace a process here: ${stderr.trim()}`
}

const unfinished = " <unfinished ...>"
const bytesOf = (hex: string): Buffer => Buffer.from(hex.replaceAll("\\x", ""), "hex")
const dataIn = (call: string): Buffer =>
  Buffer.concat(call.split('"').flatMap((part, i) => (i % 2 ? [bytesOf(part)] : [])))

/** The first argument of a call, or its result. A deleted file has no path. */
const descriptorIn = (text: string): { readonly fd: number; readonly file: string } => {
  const [, fd, hex = "", deleted] = /^(?:\w+\()?(\d+)<([^>]*)>(\(deleted\))?/.exec(text) ?? []
  const file = bytesOf(hex).toString()
  return { fd: Number(fd), file: deleted !== undefined || file.endsWith("(deleted)") ? "" : file }
}

export class TraceReader {
  readonly events: Array<DiskEvent> = []
  private readonly root: string
  private readonly acksFile: string
  /** By thread, the first half of a call that another thread has interrupted. */
  private readonly begun = new Map<string, string>()

  /** Only calls within `root` count. The program writes a name and a number to `acksFile` for each acknowledgement. */
  constructor(root: string, acksFile: string) {
    this.root = root
    this.acksFile = acksFile
  }

  read(line: string): void {
    const thread = line.slice(0, line.indexOf(" "))
    const call = line.slice(thread.length).trimStart()
    const isResumed = call.startsWith("<...")
    if (!isResumed) this.add(this.atStart(thread, call))
    if (call.endsWith(unfinished)) this.begun.set(thread, call.slice(0, -unfinished.length))
    else this.add(this.atEnd(thread, isResumed ? this.begun.get(thread) + call.slice(call.indexOf(">") + 1) : call))
  }

  private add(event: DiskEvent | undefined): void {
    if (event !== undefined) this.events.push(event)
  }

  private inside(file: string): string | undefined {
    return `${file}/`.startsWith(`${this.root}/`) ? file.slice(this.root.length + 1) : undefined
  }

  private atStart(thread: string, call: string): DiskEvent | undefined {
    const { file } = descriptorIn(call)
    if (file === this.acksFile) {
      const [name = "", number] = dataIn(call).toString().split(" ")
      return { type: "ack", name, number: Number(number) }
    }
    const path = this.inside(file)
    return path !== undefined && /^f(data)?sync/.test(call) ? { type: "syncing", path, thread } : undefined
  }

  private atEnd(thread: string, call: string): DiskEvent | undefined {
    const name = call.slice(0, call.indexOf("("))
    const resultAt = call.lastIndexOf("= ") + 2
    const result = Number.parseInt(call.slice(resultAt), 10)
    // The process was killed during the call.
    if (Number.isNaN(result)) return undefined
    if (/dir|link|rename/.test(name)) return result < 0 ? undefined : this.naming(name, call)
    const { fd, file } = descriptorIn(name.startsWith("open") ? call.slice(resultAt) : call)
    const path = this.inside(file)
    if (path === undefined) return undefined
    if (name.endsWith("sync")) return { type: result === 0 ? "synced" : "sync-failed", path, thread }
    if (result < 0) return undefined
    if (name.startsWith("open")) {
      const flags = /O_[A-Z_|]+/.exec(call)?.[0] ?? ""
      return /WR|CREAT/.test(flags) ? { type: "open", path, fd, flags } : undefined
    }
    const lastArgument = Number.parseInt(call.slice(call.lastIndexOf(",", resultAt) + 1), 10)
    if (name === "ftruncate") return { type: "truncate", path, size: lastArgument }
    const data = dataIn(call).subarray(0, result)
    return { type: "write", path, fd, data, ...(name.startsWith("pwrite") && { at: lastArgument }) }
  }

  private naming(name: string, call: string): DiskEvent | undefined {
    const [path, to] = [...call.matchAll(/(?:<([^>]*)>, )?"([^"]*)"/g)].map(([, folder = "", file = ""]) =>
      this.inside(resolve(bytesOf(folder).toString(), bytesOf(file).toString()))
    )
    if (path === undefined) return undefined
    if (to !== undefined) return { type: name.startsWith("link") ? "link" : "rename", path, to }
    return { type: name.startsWith("mkdir") ? "mkdir" : "unlink", path }
  }
}
