#!/usr/bin/env bash
# Installs the programs in requirements.txt, unless they are there. The tests expect them in
# ${QONNECT_CACHE:-${XDG_CACHE_HOME:-~/.cache}/qonnect}/python.
set -euo pipefail

python=${QONNECT_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/qonnect}/python
wanted=$(dirname "$0")/requirements.txt

# This file is written last. If it is there, the installation is complete.
if cmp --silent "$wanted" "$python/requirements.txt"; then
    exit 0
fi
printf '%s  installing check-jsonschema, pre-commit, Ruff and mypy\n' "$(date +%H:%M:%S)"
rm -rf "$python"
python3 -m venv "$python"
"$python/bin/pip" install --quiet --disable-pip-version-check --requirement "$wanted"
cp "$wanted" "$python/requirements.txt"
