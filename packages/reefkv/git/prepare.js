/** The script `prepare` of the repository. Package managers also run it for an `install` in a clone, which needs no build. */
import { existsSync, realpathSync } from "node:fs"
import { join, sep } from "node:path"
import { build, root } from "./built.js"

/** The folder in which the package manager was called. */
const caller = realpathSync(process.env.INIT_CWD ?? root) + sep
if (!caller.startsWith(root) && !existsSync(join(root, "dist"))) build()
