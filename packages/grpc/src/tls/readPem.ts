/** Reads certificates and keys from files, as editors and shells save them. */
import { readFileSync } from "node:fs"
import { linesOfFile } from "@reefkv/wire"

/**
 * Lines may be indented, as after a copy from YAML. Text outside the PEM blocks, which OpenSSL writes in any encoding, means
 * nothing (RFC 7468, section 2). Throws an Error that names the file.
 */
export const readPem = (path: string): string => {
  try {
    return linesOfFile(readFileSync(path), { mayBeInvalid: () => true })
      .map((line) => `${line.trim()}\n`)
      .join("")
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    throw new Error(`${path} cannot be read: ${problems[code ?? ""] ?? message}`)
  }
}

const problems: Readonly<Record<string, string>> = {
  ENOENT: "there is no such file",
  EACCES: "permission denied",
  EISDIR: "it is a directory"
}
