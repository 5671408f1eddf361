/**
 * A part of the executable. Bun copies a native library from it into the temporary folder, or else into memory, and
 * loads it from there. If that fails, Bun's error names a path inside the executable and not the cause.
 */
import { tmpdir } from "node:os"

/** Ends the process if the library cannot be loaded: an engine would report that as a fault of its files or of the installation. */
export const loadEmbedded = <Library>(load: () => Library): Library => {
  try {
    return load()
  } catch (error) {
    const { message } = error as Error
    if (!/^\/\$bunfs\/\S+: cannot open shared object|failed to map segment|file too short/.test(message)) throw error
    const folder = JSON.stringify(process.env["BUN_TMPDIR"] ?? tmpdir())
    console.error(
      `error: the engine's library cannot be unpacked and run in the temporary folder ${folder}: set TMPDIR to a folder that is writable, has free space and is not mounted with noexec`
    )
    return process.exit(1)
  }
}
