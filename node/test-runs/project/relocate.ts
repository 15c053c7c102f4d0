import { PROJECT, type ProjectFiles } from './project-files.ts';

/** The file with the path of the work folder in which the project was prepared. */
export const ORIGIN = 'origin';

/**
 * A shell script that corrects whatever still names another folder in a worker's copy. It runs in the work folder after
 * each copy or reset, and sets `$_work` to its real path. It replaces files, and never writes into them.
 */
export function relocationOf(_files: ProjectFiles): string {
  return `_work=$(pwd -P)
if [ -f ${ORIGIN} ] && read -r _old <${ORIGIN} && [ "$_old" != "$_work" ]; then
  for _config in ${PROJECT}/*/pyvenv.cfg ${PROJECT}/.[!.]*/pyvenv.cfg; do
    [ -f "$_config" ] || continue
    _env=\${_config%/*}
    grep -slIF "$_old" "$_config" "$_env"/bin/* "$_env"/lib/*/site-packages/*.pth "$_env"/lib/*/site-packages/__editable__*.py |
      while IFS= read -r _file; do cp -p "$_file" "$_file~" && sed "s|$_old|$_work|g" "$_file" >"$_file~" && mv -f "$_file~" "$_file"; done
  done
fi
rm -f ${ORIGIN} && printf '%s\\n' "$_work" >${ORIGIN}`;
}
