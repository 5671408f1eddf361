/**
 * Finds the process at the other end of a loopback connection. All stores connect to the same proxy address, and a
 * fault may concern only one of them, so the proxy must know which process is calling.
 *
 * Works through /proc, which only Linux has. Returns undefined on other systems, and if the caller has already gone.
 */
import { readdirSync, readFileSync, readlinkSync } from "node:fs"

/** The inode of the local TCP socket with this local and remote port. */
const socketInode = (localPort: number, remotePort: number): string | undefined => {
  const suffix = (port: number) => `:${port.toString(16).toUpperCase().padStart(4, "0")}`
  for (const table of ["/proc/net/tcp", "/proc/net/tcp6"]) {
    for (const line of textOf(table).split("\n")) {
      const [, local, remote, , , , , , , inode] = line.trim().split(/\s+/)
      if (local?.endsWith(suffix(localPort)) && remote?.endsWith(suffix(remotePort)) && inode !== "0") return inode
    }
  }
  return undefined
}

const textOf = (path: string): string => {
  try {
    return readFileSync(path, "utf8")
  } catch {
    return ""
  }
}

const hasSocket = (pid: number, inode: string): boolean => {
  const directory = `/proc/${pid}/fd`
  const wanted = `socket:[${inode}]`
  try {
    return readdirSync(directory).some((fd) => targetOf(`${directory}/${fd}`) === wanted)
  } catch {
    return false
  }
}
/** A file descriptor may be closed between `readdir` and `readlink`. */
const targetOf = (path: string): string => {
  try {
    return readlinkSync(path)
  } catch {
    return ""
  }
}

/** The process among `pids` whose socket connects `callerPort` to `ownPort`. */
export const pidOfCaller = (callerPort: number, ownPort: number, pids: ReadonlyArray<number>): number | undefined => {
  const inode = socketInode(callerPort, ownPort)
  return inode === undefined ? undefined : pids.find((pid) => hasSocket(pid, inode))
}
