/** The variables of settings, for the servers that have no table of configuration keys: each is obeyed or refused. */
import { ConfigProblems } from "@reefkv/server"
import { isServiceVariable } from "@reefkv/wire"
import { Config, Effect } from "effect"
import { Flag } from "effect/cli"

const insecureVariable = "REEFKV_SECURITY_INSECURE"

/** `--insecure` with its variable. */
export const insecureFlag = (description: string): Flag.Flag<boolean> =>
  Flag.Boolean("insecure").pipe(
    Flag.withDescription(
      `${description}. Every machine that can reach it can then read and change all data. The default is the variable ${insecureVariable}`
    ),
    Flag.withFallbackConfig(Config.Boolean(insecureVariable)),
    Flag.withDefault(false)
  )

/** The variables of the configuration keys of a node, a store or a scheduler. */
export const settingVariables =
  /^REEFKV_(?!BACKUP_(KEY|OLD_KEYS)$)(BACKUP|LOG|NODE|PD|RAFTSTORE|RECOVERY|SCHEDULE|SECURITY|SERVER|STORAGE|TRACING)_/

export const securityVariables = /^REEFKV_SECURITY_/

export const dataVariables = /^REEFKV_(NODE|STORAGE)_DATA_DIR$/

/** Fails if a variable is set whose name matches `names`. `why` says what the command reads instead. */
export const refuseVariables = (names: RegExp, why: string): Effect.Effect<void, ConfigProblems> =>
  Effect.suspend(() => {
    const problems = Object.keys(process.env)
      .filter((name) => names.test(name) && name !== insecureVariable && !isServiceVariable(name, process.env[name]))
      .map((name) => `${name} would be ignored: ${why}. Unset the variable`)
    return problems.length === 0 ? Effect.void : Effect.fail(new ConfigProblems({ problems }))
  })
