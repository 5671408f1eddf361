/** Reads certificates and keys from files, and tolerates the encodings in which editors and shells save them. */
import { readFileSync } from "node:fs"
import { linesOfFile, shownPath } from "@reefkv/wire"

/** Joins lines without their indents. Adds the line break that is missing where two files were concatenated. */
export const pemOfLines = (lines: ReadonlyArray<string>): string =>
  lines.map((line) => `${line.trim().replace(/^(-----END [A-Z0-9 ]+-----)\s*(?=\S)/, "$1\n")}\n`).join("")

/**
 * Reads a PEM file. Lines may be indented, as after a copy from YAML. Text outside the PEM blocks need not be
 * valid UTF-8, because OpenSSL writes such text and parsers ignore it (RFC 7468, section 2). Throws an Error that names
 * the file.
 */
export const readPem = (path: string): string => {
  try {
    return pemOfLines(linesOfFile(Buffer.from(readFileSync(path, "utf8"))))
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    // Use our own text for system errors, because the system's message repeats the raw path.
    throw new Error(`${shownPath(path)} cannot be read: ${code === undefined ? message : (problems[code] ?? code)}`)
  }
}

const problems: Readonly<Record<string, string>> = {
  ENOENT: "there is no such file",
  EACCES: "permission denied",
  ENAMETOOLONG: "it is too long for a path",
  ENOTDIR: "a part of the path is a file",
  EISDIR: "it is a directory"
}
