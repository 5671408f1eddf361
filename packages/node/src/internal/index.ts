/** Names for ReefKV's own packages. They are not offered to users, and can change in any release. */

export { ConfigProblems } from "@reefkv/config"
export { BackupSecrets } from "../backup/backupArchive.ts"
export { readSharedConfig, sharedConfigFlag } from "../local/sharedConfig.ts"
export { changeQueue } from "../queues/changeQueue.ts"
export { helpColumns, wrapHelpLine } from "../runtime/helpText.ts"
export { noteToolWrite } from "../runtime/noteToolWrite.ts"
export { checkEngine, engineFlag, engineText } from "../servers/engines.ts"
export { explainingVanished, type Watch } from "../servers/vanishedDirectory.ts"
export { encodingFlag } from "../settings/encodingFlag.ts"
export { textFlag } from "../settings/textFlag.ts"
export {
  dataVariables,
  insecureFlag,
  refuseVariables,
  securityVariables,
  settingVariables
} from "../settings/variables.ts"
