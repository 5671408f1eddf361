/**
 * Distinguishes a new folder from a folder whose volume is not mounted yet. Source: fstab(5), whose format
 * /proc/self/mounts has too.
 */
import { existsSync, lstatSync, readFileSync, realpathSync } from "node:fs"
import { dirname, join, relative, resolve } from "node:path"
import { codeOf, isDenied } from "@reefkv/base"

export interface MountTables {
  readonly declared: string
  readonly mounted: string
}

/**
 * The system's mount tables. They are not used under Deno, which would ask the user for the permission to read them.
 */
const ownTables = "Deno" in globalThis ? undefined : { declared: "/etc/fstab", mounted: "/proc/self/mounts" }

/**
 * Returns the mount points in a table. Returns undefined if the system does not have the table, or does not let this
 * process read it.
 */
const mountPointsIn = (table: string): Array<string> | undefined => {
  try {
    return Array.from(readFileSync(table, "utf8").matchAll(/^[ \t]*[^#\s]\S*[ \t]+(\/\S+)/gm), ([, point = ""]) =>
      resolve(point.replace(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(Number.parseInt(octal, 8))))
    )
  } catch (error) {
    if (isDenied(error) || codeOf(error) === "ENOENT") return undefined
    throw error
  }
}

/** Throws if the folder belongs on a volume that is not mounted. Call it for a folder that is missing or empty. */
export const checkMounted = (folder: string, tables: MountTables | undefined = ownTables): void => {
  if (tables === undefined) return
  let existing = resolve(folder)
  let path: string
  try {
    while (lstatSync(existing, { throwIfNoEntry: false }) === undefined && dirname(existing) !== existing)
      existing = dirname(existing)
    if (!existsSync(existing))
      throw new Error(`${existing} leads to a folder that is missing. Mount its volume, or create that folder`)
    path = join(realpathSync(existing), relative(existing, folder))
  } catch (error) {
    // Skip the check if the runtime's permissions cover only the folder itself, and not its parents.
    if (isDenied(error)) return
    throw error
  }
  const innermostOf = (points: ReadonlyArray<string>) =>
    points.reduce(
      (found, point) => (`${path}/`.startsWith(`${point}/`) && point.length > found.length ? point : found),
      ""
    )
  const declared = innermostOf(mountPointsIn(tables.declared) ?? [])
  const mounted = declared === "" ? undefined : mountPointsIn(tables.mounted)
  if (mounted === undefined || innermostOf(mounted).length >= declared.length) return
  throw new Error(`${declared} is not mounted, although ${tables.declared} has a volume for it. Mount that volume`)
}
