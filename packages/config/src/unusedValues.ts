/** Finds configuration values that are valid but would not have the effect that the user expects. */

export interface Written {
  readonly text: string
  readonly where: string
  /**
   * True if the value comes from a file. A default value in a file gets no warning, because the example files list
   * every default. An empty flag does get one, because it often comes from an unset shell variable.
   */
  readonly isInFile?: true
}

const emptyMeans: ReadonlyArray<readonly [names: RegExp, meaning: string]> = [
  [/^backup\.to$/, "there is no backup"],
  [/\.data-dir$/, "it names no data directory of its own"],
  [/^(node\.peers|server\.initial-cluster)$/, "a first start creates a cluster of its own"],
  [/^(backup|security|tracing|recovery)\./, "it counts as not set"]
]

/** Keys that do nothing while another key is empty. */
const needs: Readonly<Record<string, string>> = {
  "backup.interval": "backup.to",
  "backup.keep": "backup.to",
  "backup.old-key-files": "backup.to",
  "backup.s3-endpoint": "backup.to",
  "backup.s3-region": "backup.to",
  "security.cert-end-warning": "security.cert-path"
}

export const unusedValues = (
  written: ReadonlyMap<string, Written>,
  defaults: ReadonlyMap<string, string>,
  hasBackupKey: boolean
): { readonly problems: ReadonlyArray<string>; readonly warnings: ReadonlyArray<string> } => {
  const problems: Array<string> = []
  const warnings: Array<string> = []
  const textOf = (name: string): string => written.get(name)?.text.trim() ?? ""
  for (const [name, { isInFile, text, where }] of written) {
    const [subject, needed] = [`${name} (${where})`, needs[name]]
    if (name === "backup.key-file" && textOf(name) === "" && textOf("backup.to") !== "" && !hasBackupKey) {
      // An empty value in a file is only a warning. The file may be a copy of the example, but it may also come from a
      // template whose variable was unset.
      const list = isInFile && text === "" ? warnings : problems
      list.push(`${subject} is empty, so the archive would not be encrypted. Name a key file, or leave the setting out`)
      continue
    }
    if (isInFile && text === defaults.get(name)) continue
    if (textOf(name) === "") {
      const meaning = emptyMeans.find(([names]) => names.test(name))?.[1]
      if (meaning !== undefined) warnings.push(`${subject} is empty, so ${meaning}`)
    } else if (needed !== undefined && textOf(needed) === "") warnings.push(`${subject} is not used without ${needed}`)
    else if (name.startsWith("backup.s3-") && !/^s3:/i.test(textOf("backup.to"))) {
      warnings.push(`${subject} is not used, because backup.to is a folder`)
    }
  }
  return { problems, warnings }
}
